package workerproc

import (
	"bytes"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
)

// resumed is the command by which the server of a group goes on in the next epoch.
func resumed(st *state.State, group uint32) state.Command {
	g, _ := st.Group(group)
	return state.Command{Takeover: &state.Takeover{Group: group, From: g.Serving, To: g.Serving, Epoch: g.Epoch, Reason: state.Resume}}
}

func (w *world) goOn(group uint32) {
	if err := w.apply(resumed(w.state(), group))[0].Check(); err != nil {
		w.t.Fatal(err)
	}
	sleep(0)
}

func TestAProcessThatBeginsInTheFirstEpochGoesOnWithWhatTheOneBeforeSent(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		groups := w.served(p)
		g, flow := groups[state.PCSCF], connection("n2", 40000, 7)
		w.register(flow, g, "r")
		msg := toAlice(g, flow)
		msg.Raw = bytes.Replace(msg.Raw, []byte("SIP/2.0/UDP"), []byte("SIP/2.0/TCP"), 1)
		got := w.send("n2", msg)
		if len(got) != 1 || got[0].Method() != "MESSAGE" {
			t.Fatalf("the phone gets %v", got)
		}
		p.stop()
		w.served(w.begin(configuration(w.dir)))
		for _, g := range groups {
			w.goOn(g)
		}
		answer := &link.SIP{To: g, Entry: 'p', Flow: flow, Raw: got[0].Response(200, "", "x").Bytes()}
		if heard := statuses(w.send("n2", answer)); len(heard) != 1 {
			t.Errorf("the sender hears %v, want the 200", heard)
		}
	})
}

func TestAGroupThatGoesOnWhileItIsGivenUpIsServed(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.ICSCF]
		w.pair()
		busy, done := make(chan struct{}), make(chan error, 1)
		p.router.Post(0, event{fn: func() { <-busy }})
		go func() { done <- w.yielded(p, g, 1) }()
		sleep(10 * time.Millisecond)
		w.goOn(g)
		close(busy)
		if <-done == nil {
			t.Error("it was given up in an epoch that has ended")
		}
		f := frame(g, flowAt("n1", 1), "OPTIONS", "a")
		f.Entry = 'i'
		if len(w.send("n1", f)) == 0 {
			t.Error("it answers nothing")
		}
	})
}

func TestAUserRegistersWhileOnlyTheStandbyKnowsThatTheServerGoesOn(t *testing.T) {
	pairBy(t, state.MethodOne, func(t *testing.T, c *two) {
		if err := c.register("alice", c.group("p1"), flowAt("n3", 1)); err != nil {
			t.Fatal(err)
		}
		c.before = func() {
			c.mu.Lock()
			for _, h := range c.hubs {
				for _, pr := range h.peers {
					if pr.node == "n1" {
						pr.feed = 0 // its copy of the state is late
					}
				}
			}
			c.mu.Unlock()
			for _, worker := range []string{"p1", "s1"} {
				c.commit(resumed(c.state(), c.group(worker)))
			}
			sleep(60 * time.Millisecond)
		}
		if err := c.register("alice", c.group("p1"), flowAt("n3", 2)); err != nil {
			t.Error(err)
		}
	})
}
