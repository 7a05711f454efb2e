package workerproc

import (
	"strconv"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/transaction"
)

// kept counts the transactions of all engines.
func (p *process) kept() (servers, clients int) {
	for _, e := range *p.engines.Load() {
		for shard := range e.layers {
			done := make(chan struct{})
			p.router.Post(shard, event{eng: e, fn: func() {
				defer close(done)
				if l := e.layers[shard]; l != nil {
					s, c := l.Len()
					servers, clients = servers+s, clients+c
				}
			}})
			<-done
		}
	}
	return servers, clients
}

// What breaks a handler costs one message. A process that ended would be
// succeeded by its partner, which would be given the same one.
func TestADefectCostsOneMessage(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		for shard := range eventrouter.Shards {
			p.router.Post(shard, event{eng: p.engine(g), fn: func() { panic("a message that nobody thought of") }})
		}
		sleep(2 * time.Second)
		flow := flowAt("n1", 1)
		for i := range 4 * eventrouter.Shards {
			p.deliver(p.engine(g), request(flow, "REGISTER", "after"+strconv.Itoa(i)), transaction.Peer{Flow: flow}, false)
		}
		sleep(time.Second)
		if s, _ := p.kept(); s == 0 {
			t.Error("nothing is served any more")
		}
		p.countMu.Lock()
		defer p.countMu.Unlock()
		if n := p.counts[rpc.Defect]; n != eventrouter.Shards {
			t.Errorf("%d defects are counted, want %d", n, eventrouter.Shards)
		}
	})
}
