package workerproc

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/lease"
)

// TestWhatNobodyRepeatsOutlastsAMomentWithoutLease: a message between two
// engines of a process, to one that may not speak or from one, and one from or for a
// connection, is not lost; a datagram is.
func TestWhatNobodyRepeatsOutlastsAMomentWithoutLease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)
		from, to := p.engine(g[state.SCSCF]), p.engine(g[state.PCSCF])
		w.grant(false)
		sleep(lease.Length)

		udp, tcp := flowAt("n1", 1), flowAt("n1", 2)
		tcp.Transport, tcp.Conn = sipmsg.TCP, 7
		request := frame(g[state.PCSCF], udp, "OPTIONS", "handed-over").Raw
		before := to.messages.Load()
		p.deliver(to, request, transaction.Peer{Group: g[state.SCSCF], InProcess: true}, true)
		p.deliver(to, frame(g[state.PCSCF], tcp, "OPTIONS", "from-a-connection").Raw, transaction.Peer{Flow: tcp}, false)
		p.deliver(to, frame(g[state.PCSCF], udp, "OPTIONS", "datagram").Raw, transaction.Peer{Flow: udp}, false)
		p.router.Post(0, event{eng: from, fn: func() {
			env := &shardEnv{from, 0}
			env.Send(transaction.Peer{Group: g[state.PCSCF], InProcess: true}, request)
			env.Send(transaction.Peer{Flow: tcp}, frame(0, tcp, "OPTIONS", "over-a-connection").Raw)
			env.Send(transaction.Peer{Flow: udp}, frame(0, udp, "OPTIONS", "a-datagram").Raw)
		}})
		if sleep(lease.Length); to.messages.Load() != before {
			t.Fatal("an engine takes a message without a lease")
		}
		w.at("n1", func(f *fakeFront) { f.wire = nil })
		w.grant(true)
		sleep(time.Second)
		if n := to.messages.Load() - before; n != 3 {
			t.Errorf("%d of 3 messages reached the engine", n)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		sent := map[string]int{}
		for _, s := range w.fronts["n1"].wire {
			if m, err := sipmsg.Parse(s.Raw); err == nil && m.IsRequest() {
				sent[m.CallID()]++
			}
		}
		if sent["over-a-connection"] != 1 || sent["a-datagram"] != 0 {
			t.Errorf("sent were %v", sent)
		}
		if n := p.waiting.Load(); n != 0 {
			t.Errorf("%d messages still wait", n)
		}
	})
}

// TestWhatAFormerServerPassesOn: not what is so old that the new one may take it for
// a new call.
func TestWhatAFormerServerPassesOn(t *testing.T) {
	for _, tt := range []struct {
		name string
		age  time.Duration
		want int
	}{
		{"a request that has just come", time.Second, 1},
		{"one from before the process stood still for long", 40 * time.Second, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in(t, func(t *testing.T, w *world) {
				p := w.begin(configuration(w.dir))
				g := w.served(p)[state.PCSCF]
				w.pair()
				flow := connection("n1", 40000, 7)
				s := frame(g, flow, "OPTIONS", "old")
				m, err := sipmsg.Parse(s.Raw)
				if err != nil {
					t.Fatal(err)
				}
				hold := make(chan struct{})
				p.router.Post(p.router.Shard(eventrouter.Key(orderKey(m))), event{fn: func() { <-hold }})
				p.deliver(p.engine(g), s.Raw, transaction.Peer{Flow: flow}, false)
				w.takeOver(g, "p2")
				sleep(tt.age)
				close(hold)
				sleep(2 * time.Second)
				if got := heard[rpc.PassOnMsg](w, "n2", rpc.PassOn); len(got) != tt.want {
					t.Errorf("the new server's front got %d messages, want %d", len(got), tt.want)
				}
			})
		})
	}
}

// TestWhatWaitsForALeaseStaysInItsOrder: also with what comes, or is said, when the
// lease is there again.
func TestWhatWaitsForALeaseStaysInItsOrder(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		e := p.engine(g)
		asks, hears := connection("n1", 40000, 7), connection("n1", 40001, 8)
		numbered := func(flow sipmsg.Flow, i int) []byte {
			raw := string(frame(g, flow, "OPTIONS", "one-call").Raw)
			raw = strings.Replace(raw, "z9hG4bK", fmt.Sprint("z9hG4bK", i), 1)
			return []byte(strings.Replace(raw, "CSeq: 1 ", fmt.Sprintf("CSeq: %d ", i), 1))
		}
		w.grant(false)
		sleep(lease.Length)
		const n = 100
		for i := range n {
			if i == n/2 {
				w.grant(true)
			}
			p.deliver(e, numbered(asks, i), transaction.Peer{Flow: asks}, false)
			p.router.Post(0, event{eng: e, fn: func() { (&shardEnv{e, 0}).Send(transaction.Peer{Flow: hears}, numbered(hears, i)) }})
			sleep(7 * time.Millisecond)
		}
		sleep(time.Second)
		for name, flow := range map[string]sipmsg.Flow{"heard": asks, "said": hears} {
			var got []int
			for _, m := range w.sentOver(flow) {
				number, _ := m.CSeq()
				got = append(got, int(number))
			}
			if len(got) != n || !slices.IsSorted(got) {
				t.Errorf("of %d messages there were %s, in this order: %v", n, name, got)
			}
		}
	})
}

func TestWhatWaitsForALeaseDoesNotWaitForEver(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)
		to := p.engine(g[state.PCSCF])
		w.grant(false)
		sleep(lease.Length)
		for range 2 * maxSilent {
			p.deliver(to, frame(g[state.PCSCF], flowAt("n1", 1), "OPTIONS", "a").Raw, transaction.Peer{Group: g[state.SCSCF], InProcess: true}, true)
		}
		sleep(silentAgain)
		if n := p.waiting.Load(); n > maxSilent {
			t.Errorf("%d messages wait", n)
		}
		sleep(40 * time.Second)
		if n := p.waiting.Load(); n != 0 {
			t.Errorf("%d messages still wait", n)
		}
	})
}

func TestARequestWaitsForTheNextEngineOfTheSameProcess(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.pair()
		old, flow := p.engine(g), connection("n1", 40000, 7)
		w.takeOver(g, "p2")
		p.promises.Give(g, p.clock()) // delays the next engine
		w.takeOver(g, old.workerID)
		p.deliver(old, frame(g, flow, "OPTIONS", "waits").Raw, transaction.Peer{Flow: flow}, false)
		sleep(3 * time.Second)
		if got := heard[rpc.PassOnMsg](w, "n1", rpc.PassOn); len(got) != 0 {
			t.Errorf("the own front got %d messages, which it would send back", len(got))
		}
		if n := p.engine(g).messages.Load(); n != 1 {
			t.Errorf("the next engine got %d messages, want 1", n)
		}
	})
}
