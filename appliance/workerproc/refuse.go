package workerproc

import (
	"sync/atomic"
	"time"

	"bellwether/cscf/digest"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// repeatedFor is for how long a request is repeated at most: 64·T1 (RFC 3261
// §17.1.1.2).
const repeatedFor = 32 // seconds

// admitted knows which requests from the wire came into the event router lately: a
// repeat must not be refused while its request is under way. It has a fixed size:
// where two have the same place, the second is taken for the repeat of the first.
type admitted [1 << 18]atomic.Uint32 // when, in seconds

// place is where it is noted when a request, and its repeats, came in.
func (a *admitted) place(m *sipmsg.Message) *atomic.Uint32 {
	via, _ := m.TopVia()
	return &a[eventrouter.Key(via.Branch())%uint64(len(a))]
}

// refuse answers a request that the event router did not take: over UDP it would be
// repeated, to no purpose, and over TCP nobody would do anything. An engine that has
// just begun is silent, since its predecessor may have let the request in.
func (p *Process) refuse(ev event) {
	e := ev.eng
	fresh := e.group.Epoch > 1 && ev.at.Sub(e.began) <= repeatedFor*time.Second
	repeat := uint32(ev.at.Unix())-p.admitted.place(ev.msg).Load() <= repeatedFor
	if ev.from.Group == 0 && !fresh && !repeat {
		transaction.Refuse(e.layerCfg, aside{&shardEnv{e: e}}, ev.msg, ev.from)
	}
}

// newcomer reports whether a REGISTER neither renews a registration nor answers a
// challenge.
func (e *engine) newcomer(m *sipmsg.Message, from transaction.Peer) bool {
	for v := range m.Values(sipmsg.Authorization) {
		if c, err := digest.Parse(v); err == nil && c.Nonce != "" {
			return false
		}
	}
	return !e.bound(from.Flow)
}

// aside sends for an engine from outside its shards, and only at once.
type aside struct{ *shardEnv }

func (a aside) Send(to transaction.Peer, raw []byte) {
	if !a.e.stopped.Load() && a.e.speaks() {
		a.e.p.send(a.e, to, raw)
	}
}
