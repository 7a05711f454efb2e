package workerproc

import (
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// yielded asks the process, as its front would, to give a group up.
func (w *world) yielded(p *process, group uint32, epoch uint64) error {
	w.t.Helper()
	w.mu.Lock()
	c := w.fronts["n1"].conn
	w.mu.Unlock()
	_, err := c.Call(w.t.Context(), rpc.Yield, rpc.Encode(rpc.YieldMsg{Group: group, Epoch: epoch}))
	return err
}

// sent is how many messages of the process went to the wire of a front.
func (w *world) sent(node string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.fronts[node].wire)
}

// The I-CSCF keeps no records, so it needs no standby to give a group up.
func TestAGroupIsGivenUp(t *testing.T) {
	optionsTo := func(w *world, g uint32, callID string) []*sipmsg.Message {
		f := frame(g, flowAt("n1", 1), "OPTIONS", callID)
		f.Entry = 'i'
		return w.send("n1", f)
	}
	t.Run("and taken over: what came meanwhile goes to the new server", func(t *testing.T) {
		in(t, func(t *testing.T, w *world) {
			p := w.begin(configuration(w.dir))
			g := w.served(p)[state.ICSCF]
			w.pair()
			if err := w.yielded(p, g, 1); err != nil {
				t.Fatal(err)
			}
			w.at("n1", func(f *fakeFront) { _ = f.conn.SendSIP(frame(g, flowAt("n1", 1), "OPTIONS", "a")) })
			sleep(500 * time.Millisecond)
			w.takeOver(g, "i2")
			sleep(2 * time.Second)
			if got := heard[rpc.PassOnMsg](w, "n2", rpc.PassOn); len(got) != 1 || got[0].SIP.To != g || got[0].SIP.Flow != flowAt("n1", 1) || got[0].SIP.From != 0 {
				t.Errorf("the front of the new server got %+v", got)
			}
			if p.engine(g) != nil || w.sent("n1") != 0 {
				t.Error("the group is still served here")
			}
		})
	})
	t.Run("and not taken over: it is served on, in the next epoch", func(t *testing.T) {
		in(t, func(t *testing.T, w *world) {
			p := w.begin(configuration(w.dir))
			g := w.served(p)[state.ICSCF]
			w.pair()
			e := p.engine(g)
			if err := w.yielded(p, g, 1); err != nil {
				t.Fatal(err)
			}
			w.at("n1", func(f *fakeFront) { f.wire = nil; _ = f.conn.SendSIP(frame(g, flowAt("n1", 1), "OPTIONS", "a")) })
			if sleep(resumeAfter / 2); w.sent("n1") != 0 {
				t.Error("it is served before it is certain that nobody else does")
			}
			sleep(resumeAfter)
			gr, _ := w.state().Group(g)
			if gr.Epoch != 2 || gr.Serving != "i1" || p.engine(g) != e || e.epoch.Load() != 2 {
				t.Errorf("the group is %+v, the engine is another one: %v", gr, p.engine(g) != e)
			}
			if w.sent("n1") == 0 {
				t.Error("what came meanwhile has no answer")
			}
			if got := optionsTo(w, g, "b"); len(got) == 0 {
				t.Error("it is not served on")
			}
			r := w.apply(state.Command{Takeover: &state.Takeover{Group: g, From: "i1", To: "i2", Epoch: 1, Reason: state.Planned}})
			if r[0].Err == nil {
				t.Error("a takeover that comes too late is committed")
			}
			if err := w.yielded(p, g, 2); err != nil {
				t.Errorf("it cannot be given up again: %v", err)
			}
		})
	})
	t.Run("not in another epoch, not twice, and not without a standby", func(t *testing.T) {
		in(t, func(t *testing.T, w *world) {
			p := w.begin(configuration(w.dir))
			groups := w.served(p)
			w.pair()
			if w.yielded(p, groups[state.ICSCF], 2) == nil {
				t.Error("it is given up in an epoch that it does not have")
			}
			if w.yielded(p, groups[state.ICSCF], 1) != nil || w.yielded(p, groups[state.ICSCF], 1) == nil {
				t.Error("it is given up twice")
			}
			if w.yielded(p, groups[state.PCSCF], 1) == nil {
				t.Error("records that nobody else has are given up")
			}
			if !w.answered(groups[state.PCSCF], "a") {
				t.Error("a group that could not be given up is not served on")
			}
		})
	})
}

func TestWhatIsHeldIsBounded(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.ICSCF]
		e := p.engine(g)
		e.held.set(holdMessages)
		m, err := sipmsg.Parse(request(flowAt("n1", 1), "OPTIONS", "x"))
		if err != nil {
			t.Fatal(err)
		}
		for range maxHeld + 5 {
			if !e.held.take(0, event{eng: e, msg: m, raw: make([]byte, 10)}) {
				t.Fatal("a message is not held")
			}
		}
		if e.held.take(0, event{eng: e, fn: func() {}}) {
			t.Error("what ends things is held with the messages")
		}
		if e.held.msgs != maxHeld || e.held.bytes != 10*maxHeld {
			t.Errorf("%d messages of %d bytes are held", e.held.msgs, e.held.bytes)
		}
		e.held.take(0, event{eng: e, msg: m, raw: make([]byte, maxHeldBytes)})
		if e.held.msgs != 1 || e.held.bytes != maxHeldBytes {
			t.Errorf("%d messages of %d bytes are held", e.held.msgs, e.held.bytes)
		}
	})
}
