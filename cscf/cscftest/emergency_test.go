package cscftest_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/release"
)

// emergencyLog plays role.Env.Emergency.
type emergencyLog struct {
	mu      sync.Mutex
	reports []cdr.Record
}

func (l *emergencyLog) report(r cdr.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reports = append(l.reports, r)
}

// wantEmergency compares the statuses of a caller's new reports, and those of the new marked records.
func (c *ims) wantEmergency(t *testing.T, caller, want string) {
	t.Helper()
	statuses := func(records []cdr.Record) (all []int) {
		for _, r := range records {
			if all = append(all, r.Status); r.Caller != caller {
				t.Errorf("the caller is %s, want %s", r.Caller, caller)
			}
		}
		return all
	}
	marked := slices.DeleteFunc(c.takeRecords(), func(r cdr.Record) bool { return !r.Emergency })
	c.sos.mu.Lock()
	defer c.sos.mu.Unlock()
	if got := fmt.Sprint(statuses(c.sos.reports), statuses(marked)); got != want {
		t.Errorf("reports and records %s, want %s", got, want)
	}
	c.sos.reports = nil
}

func TestEachEmergencyCallIsReportedAndRecorded(t *testing.T) {
	const sos = "sip:112@ims.test"
	runTrunks(t, "in every form, at a full trunk", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{MaxCalls: 1})
		registered(alice)
		c.Apply(state.PutRoutes(state.Route{Match: "9", Strip: 1, Trunk: "t1"}))
		ordinary := answers(alice, provider, alice.Call("INVITE", outside, "Bellwether-Trunk: ;sos"), "Bellwether-Trunk: ;sos")
		for _, uri := range []string{sos, "sip:9112@ims.test", "tel:0112", "tel:+49112", "urn:service:sos"} {
			k := answers(alice, provider, alice.Call("INVITE", uri, "Privacy: id"))
			wantText(t, k.got, "INVITE sip:112@", "!Privacy")
			wantText(t, k.ok, "!Bellwether-")
			c.wantEmergency(t, alice.AOR, "[0 200] []")
			k.end(alice, provider)
			c.wantEmergency(t, alice.AOR, "[] [200]")
		}
		ordinary.end(alice, provider)
		c.wantEmergency(t, alice.AOR, "[] []")
	})
	runTrunks(t, "but no call to a help line, whose caller may be anonymous", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		registered(alice)
		c.Apply(state.Command{Set: &state.Set{Name: state.ClassSetting, Value: state.ClassInternal}})
		k := answers(alice, provider, alice.Call("INVITE", "tel:116111", "Privacy: id"))
		wantText(t, k.got, "INVITE sip:116111@", "Privacy: id", "anonymous@")
		k.end(alice, provider)
		c.wantEmergency(t, alice.AOR, "[] []")
	})
	runTrunks(t, "refused, and cancelled", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		registered(alice)
		invite := alice.Call("INVITE", sos)
		rejects(provider, 404)
		wantText(t, rejects(provider, 404), "INVITE sip:110@")
		isRefused(alice, invite, 404)
		c.wantEmergency(t, alice.AOR, "[0 404] [404]")
		invite, ringing := alice.Call("INVITE", sos), provider.Expect(0, "INVITE")
		provider.Answer(ringing, 180)
		c.wantEmergency(t, alice.AOR, "[0] []")
		alice.Cancel(invite)
		provider.Answer(provider.Expect(0, "CANCEL"), 200)
		provider.Answer(ringing, 487)
		c.wantEmergency(t, alice.AOR, "[487] [487]")
	})
	runTrunks(t, "after a failover", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		registered(alice)
		k := answers(alice, provider, alice.Call("INVITE", sos))
		c.at(3).Die()
		c.lives(successor, true, 3)
		k.end(alice, provider)
		c.wantEmergency(t, alice.AOR, "[0 200] [200]")
	})
	runTrunks(t, "without a trunk, once for all retransmissions", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		for _, uri := range []string{sos, "tel:0110", "urn:service:sos"} {
			invite := alice.Call("INVITE", uri)
			alice.Expect(380, "INVITE")
			alice.Send(invite)
			isRefused(alice, invite, 380)
			c.wantEmergency(t, alice.AOR, "[380] [380]")
		}
	})
	runTrunks(t, "by the successor of a P-CSCF that could not write", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		c.cdrs.full = true
		isRefused(alice, alice.Call("INVITE", sos), 380)
		c.wantEmergency(t, alice.AOR, "[380] []")
		c.cdrs.full = false
		c.failOverAll()
		c.wantEmergency(t, alice.AOR, "[] [380]")
	})
	runTrunks(t, "ended by force while a server ignores the CANCEL", func(t *testing.T, c *ims) {
		alice, _, _ := c.parties("outgoing", state.Trunk{})
		as := c.appServer(2)
		c.setCriteria("alice", criterion(1, as.uri(), required, origCase))
		invite := alice.Call("INVITE", sos)
		as.Answer(as.Expect(0, "INVITE"), 180)
		c.order(t, release.Order{CallID: invite.CallID(), Emergency: true}, 1, 0)
		c.Sleep(time.Minute)
		c.wantEmergency(t, alice.AOR, "[0 487] [487]")
	})
	runTrunks(t, "without an S-CSCF", func(t *testing.T, c *ims) {
		alice := c.alice()
		c.trunk(1, state.Trunk{})
		registered(alice)
		for _, g := range groups[state.SCSCF] {
			c.Isolate(g, true)
		}
		alice.Call("INVITE", sos)
		c.Sleep(time.Minute)
		c.wantEmergency(t, alice.AOR, "[504] [504]")
	})
	runTrunks(t, "refused by the S-CSCF", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		registered(alice)
		k := answers(alice, provider, alice.Call("INVITE", outside))
		isRefused(alice, alice.Call("INVITE", sos, "Call-ID: "+k.sent.CallID(), "From: <"+alice.AOR+">;tag="+k.sent.FromTag()), 482)
		k.end(alice, provider)
		c.wantEmergency(t, alice.AOR, "[482] [482]")
	})
	runTrunks(t, "of a phone whose registration is lost", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		isRefused(alice, alice.SendChallenged(alice.Request("INVITE", outside)), 403)
		k := answers(alice, provider, alice.SendChallenged(alice.Request("INVITE", sos)))
		wantText(t, k.got, "INVITE sip:112@", "!Authorization")
		c.failOverAll()
		k.end(alice, provider)
		c.wantEmergency(t, alice.AOR, "[0 200] [200]")

		k = answers(alice, provider, alice.SendChallenged(alice.Request("INVITE", sos)))
		isRefused(alice, alice.SendChallenged(alice.Request("INVITE", outside)), 403)
		c.Sleep(time.Hour)
		provider.Send(provider.InDialog("BYE", k.got, k.answer))
		alice.Answer(alice.Expect(0, "BYE"), 200)
		provider.Expect(200, "BYE")
	})
	runTrunks(t, "from a PBX", func(t *testing.T, c *ims) {
		provider, pbx := c.trunk(1, state.Trunk{}), c.trunk(2, state.Trunk{})
		c.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "*", From: "t2", Trunk: "t1"}))
		k := answers(pbx, provider, pbx.Call("INVITE", "sip:0112@127.0.0.1"))
		wantText(t, k.got, "INVITE sip:112@", "!Bellwether-")
		k.end(pbx, provider)
		c.wantEmergency(t, "sip:+49401234567@ims.test", "[0 200] [200]")
	})
	runTrunks(t, "but a stranger's is only counted", func(t *testing.T, c *ims) {
		registered(c.alice())
		stranger := c.NewPhone("a", "203.0.113.9:5060", "", "sip:alice@ims.test")
		isRefused(stranger, stranger.Call("INVITE", sos), 380)
		c.trunk(1, state.Trunk{})
		isRefused(stranger, stranger.Call("INVITE", sos), 407)
		c.wantEmergency(t, "", "[] []")
		if n := c.p[0].Stats().Counters["emergency_unregistered"]; n != 2 {
			t.Errorf("%d calls are counted, want 2", n)
		}
	})
}
