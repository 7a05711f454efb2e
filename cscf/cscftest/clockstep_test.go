package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/ha"
)

// Virtual time cannot be set. To a role, a step forward is the report of one and that much silence.
func (c *ims) stepClock(by time.Duration) {
	c.reportStep(by)
	c.Sleep(by)
}

func (c *ims) reportStep(by time.Duration) {
	c.Settle()
	for i := range 2 {
		c.p[i].ClockStepped(role.ClockStep(by))
		c.s[i].ClockStepped(role.ClockStep(by))
	}
}

func (c *ims) wantBindings(t *testing.T, want int) {
	t.Helper()
	p, s := c.p[0].Figures().Bindings+c.p[1].Figures().Bindings, c.s[0].Figures().Contacts+c.s[1].Figures().Contacts
	if p != want || s != want {
		t.Errorf("the P-CSCFs have %d bindings and the S-CSCFs %d, want %d", p, s, want)
	}
}

func TestAClockStepKeepsLifetimes(t *testing.T) {
	for _, failover := range []bool{false, true} {
		runTrunks(t, fmt.Sprint("of registrations; failover: ", failover), func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			alice.Register("Expires: 120")
			bob.Register("Expires: 120")
			if c.stepClock(time.Hour); failover {
				c.failOverAll()
			}
			answers(alice, bob, alice.Call("INVITE", bob.AOR)).end(alice, bob)
			c.Sleep(110 * time.Second)
			c.wantBindings(t, 2)
			c.Sleep(15 * time.Second)
			c.wantBindings(t, 0)
		})
		runTrunks(t, fmt.Sprint("of a session, and its duration; failover: ", failover), func(t *testing.T, c *ims) {
			alice, bob, uri := c.parties("two S-CSCFs", state.Trunk{})
			k := answers(alice, bob, alice.Call("INVITE", uri), "Session-Expires: 90;refresher=uas")
			if c.stepClock(10 * time.Minute); failover {
				c.failOverAll()
			}
			c.Sleep(time.Minute)
			k.end(alice, bob)
			c.Sleep(3 * time.Second)
			if r := c.takeRecords(); len(r) != 1 || int(r[0].Duration) != 60 {
				t.Errorf("call records %+v, want one of a minute", r)
			}
		})
	}
	runVoLTE(t, "of security associations", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.exchange(h.offer("Expires: 600"), 200)
		c.stepClock(time.Hour)
		h.setsLeft(1)
		h.callsBob()()
	})
	runVoLTE(t, "a step back undoes a step forward", func(t *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.exchange(h.offer("Expires: 600"), 200)
		c.reportStep(time.Hour)
		c.Sleep(20 * time.Minute)
		c.reportStep(-40 * time.Minute)
		c.Sleep(9 * time.Minute)
		c.wantBindings(t, 1)
		c.Sleep(2 * time.Minute)
		c.wantBindings(t, 0)
		h.setsLeft(0)
	})
	runTrunks(t, "a step back does not shorten them at the standby", func(t *testing.T, c *ims) {
		c.alice().Register("Expires: 600")
		c.reportStep(-8 * time.Minute)
		c.failOverAll()
		c.Sleep(9 * time.Minute)
		c.wantBindings(t, 1)
	})
}

// failOverAhead has successors take over whose clock is ahead. To them, the store's expiries are
// that much later than the times in the records.
func (c *ims) failOverAhead(by time.Duration) {
	c.Settle()
	all := []state.GroupID{1, 3, 4, 6}
	var records []ha.Record
	for _, g := range all {
		c.at(g).Die()
		c.Store.Range(g, func(r ha.Record) bool { records = append(records, r); return true })
	}
	c.Sleep(by)
	for _, r := range records {
		if !r.Expires.IsZero() {
			c.Store.Put(r.Group, r.Key, r.Value, r.Expires.Add(by), nil)
		}
	}
	c.lives(successor, true, all...)
}

func TestAFailoverToAClockThatIsAheadKeepsLifetimes(t *testing.T) {
	runTrunks(t, "of registrations", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		alice.Register("Expires: 120")
		bob.Register("Expires: 120")
		c.failOverAhead(2 * time.Hour)
		answers(alice, bob, alice.Call("INVITE", bob.AOR)).end(alice, bob)
		c.Sleep(110 * time.Second)
		c.wantBindings(t, 2)
		c.Sleep(15 * time.Second)
		c.wantBindings(t, 0)
	})
	runTrunks(t, "of a session, and its duration", func(t *testing.T, c *ims) {
		alice, bob, uri := c.parties("two S-CSCFs", state.Trunk{})
		k := answers(alice, bob, alice.Call("INVITE", uri), "Session-Expires: 90;refresher=uas")
		c.failOverAhead(2 * time.Hour)
		c.Sleep(time.Minute)
		k.end(alice, bob)
		c.Sleep(3 * time.Second)
		if r := c.takeRecords(); len(r) != 1 || int(r[0].Duration) != 60 {
			t.Errorf("call records %+v, want one of a minute", r)
		}
	})
	runTrunks(t, "of a call that rings", func(t *testing.T, c *ims) {
		alice, bob, uri := c.parties("two S-CSCFs", state.Trunk{})
		alice.Call("INVITE", uri)
		invite := bob.Expect(0, "INVITE")
		bob.Answer(invite, 180)
		c.failOverAhead(2 * time.Hour)
		c.Sleep(time.Second)
		bob.Answer(invite, 180) // to the successor's retransmission
		c.Sleep(time.Second)
		for m, ok := bob.Take(); ok; m, ok = bob.Take() {
			if m.Method() == "CANCEL" {
				t.Error("the call is cancelled as if it had rung for hours")
			}
		}
	})
	runVoLTE(t, "of security associations", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.exchange(h.offer("Expires: 600"), 200)
		c.failOverAhead(2 * time.Hour)
		h.setsLeft(1)
		h.callsBob()()
	})
}
