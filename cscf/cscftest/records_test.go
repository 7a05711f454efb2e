package cscftest_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
)

// cdrLog plays the files of call records, which drop an id that they have.
type cdrLog struct {
	mu      sync.Mutex
	seen    map[string]bool
	records []cdr.Record
	full    bool // the disk takes nothing
}

func (l *cdrLog) charge(r cdr.Record, _ func() bool, written func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.full {
		return
	}
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	if !l.seen[r.ID] {
		l.seen[r.ID], l.records = true, append(l.records, r)
	}
	go written()
}

// takeRecords returns the call records that were written since its last call.
func (c *ims) takeRecords() []cdr.Record {
	c.Settle()
	c.cdrs.mu.Lock()
	defer c.cdrs.mu.Unlock()
	records := c.cdrs.records
	c.cdrs.records = nil
	return records
}

// wantRecords compares the new call records, each as "status to callee seconds".
func (c *ims) wantRecords(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, r := range c.takeRecords() {
		got = append(got, strings.Join(strings.Fields(fmt.Sprint(r.Status, " ", r.To, " ", r.Callee, " ", r.Duration)), " "))
	}
	if !slices.Equal(got, want) {
		t.Errorf("call records %q, want %q", got, want)
	}
}

// checkOneRecordPerCall checks that each initial INVITE of a flow has one call record.
func (s *stage) checkOneRecordPerCall(t *testing.T, name string) {
	t.Helper()
	var got, want []string
	for _, r := range s.takeRecords() {
		got = append(got, r.CallID)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.alice.asked {
		if q.m.Method() == "INVITE" && q.m.ToTag() == "" {
			want = append(want, q.m.CallID())
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s: call records of %q, want %q", name, got, want)
	}
}

// sameCall makes a request with the Call-ID and From tag of an earlier one.
func sameCall(p *Phone, earlier *sipmsg.Message, method, uri string, cseq int) *sipmsg.Message {
	from, _ := earlier.Value(sipmsg.From)
	return p.Request(method, uri, "From: "+from, "Call-ID: "+earlier.CallID(), fmt.Sprintf("CSeq: %d %s", cseq, method))
}

func cseqOf(m *sipmsg.Message) int {
	n, _ := m.CSeq()
	return int(n)
}

// connect has an INVITE answered and acknowledged, and returns the 200.
func connect(caller, callee *Phone, invite *sipmsg.Message, headers ...string) *sipmsg.Message {
	caller.Send(invite)
	callee.Answer(callee.Expect(0, "INVITE"), 200, headers...)
	ok := caller.Expect(200, "INVITE")
	caller.Send(caller.InDialog("ACK", invite, ok))
	callee.Expect(0, "ACK")
	return ok
}

// sendBye ends the call of an INVITE and its 200.
func sendBye(sender, peer *Phone, invite, ok *sipmsg.Message) {
	sender.Send(sender.InDialog("BYE", invite, ok))
	peer.Answer(peer.Expect(0, "BYE"), 200)
	sender.Expect(200, "BYE")
}

// decline has the callee answer an INVITE with a status other than 2xx.
func decline(caller, callee *Phone, invite, received *sipmsg.Message, status int) {
	callee.Answer(received, status)
	callee.Expect(0, "ACK")
	caller.AckRefusal(invite, caller.Expect(status, "INVITE"))
}

// wantRejected sends an INVITE that the core must answer with a status.
func wantRejected(caller *Phone, invite *sipmsg.Message, status int) {
	caller.Send(invite)
	caller.AckRefusal(invite, caller.Expect(status, "INVITE"))
}

func threePhones(t *testing.T, name string, story func(t *testing.T, c *ims, alice, bob, carol *Phone)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) {
		alice, bob, carol := c.alice(), c.bob(), c.carol()
		registered(alice, bob, carol)
		story(t, c, alice, bob, carol)
		for _, p := range []*Phone{alice, bob, carol} {
			p.Silent()
		}
	})
}

func TestNoPhoneKeepsACallOutOfTheRecords(t *testing.T) {
	const (
		bobBusy     = "486 sip:bob@ims.test 0"
		bobTalked   = "200 sip:bob@ims.test sip:bob@ims.test 10"
		carolTalked = "200 sip:carol@ims.test sip:carol@ims.test 10"
	)
	talk := func(c *ims, caller, callee *Phone, invite *sipmsg.Message) *sipmsg.Message {
		ok := connect(caller, callee, invite)
		c.Sleep(10 * time.Second)
		sendBye(caller, callee, invite, ok)
		return ok
	}
	threePhones(t, "the identifiers of a refused call", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		first := alice.Call("INVITE", bob.AOR)
		decline(alice, bob, first, bob.Expect(0, "INVITE"), 486)
		talk(c, alice, carol, sameCall(alice, first, "INVITE", carol.AOR, cseqOf(first)))
		c.wantRecords(t, bobBusy, carolTalked)
	})
	threePhones(t, "the very INVITE of a call that is forgotten", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		invite := alice.Request("INVITE", bob.AOR)
		talk(c, alice, bob, invite)
		c.Sleep(time.Minute)
		talk(c, alice, bob, invite)
		c.wantRecords(t, bobTalked, bobTalked)
	})
	threePhones(t, "the identifiers of a call that has just ended", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		first := alice.Request("INVITE", bob.AOR)
		talk(c, alice, bob, first)
		wantRejected(alice, sameCall(alice, first, "INVITE", bob.AOR, cseqOf(first)), 482)
		talk(c, alice, bob, sameCall(alice, first, "INVITE", bob.AOR, 100)) // answered with the same To tag
		talk(c, alice, carol, sameCall(alice, first, "INVITE", carol.AOR, 101))
		c.wantRecords(t, bobTalked, bobTalked, carolTalked)
	})
	threePhones(t, "the identifiers of a call under way", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		first := alice.Request("INVITE", bob.AOR)
		ok := connect(alice, bob, first)
		for _, cseq := range []int{cseqOf(first), 100} {
			wantRejected(alice, sameCall(alice, first, "INVITE", carol.AOR, cseq), 482)
		}
		c.Sleep(10 * time.Second)
		sendBye(alice, bob, first, ok)
		c.wantRecords(t, bobTalked)
	})
	threePhones(t, "the identifiers of a subscription", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		subscribe := alice.Call("SUBSCRIBE", bob.AOR, "Event: conference")
		bob.Answer(bob.Expect(0, "SUBSCRIBE"), 200)
		alice.Expect(200, "SUBSCRIBE")
		talk(c, alice, carol, sameCall(alice, subscribe, "INVITE", carol.AOR, 100))
		c.wantRecords(t, carolTalked)
	})
	threePhones(t, "a fork behind a call that is refused", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		first := alice.Call("INVITE", bob.AOR)
		rings := bob.Expect(0, "INVITE")
		second := sameCall(alice, first, "INVITE", carol.AOR, cseqOf(first))
		ok := connect(alice, carol, second)
		decline(alice, bob, first, rings, 486)
		c.Sleep(10 * time.Second)
		sendBye(alice, carol, second, ok)
		c.wantRecords(t, bobBusy, carolTalked)
	})
	threePhones(t, "two forks that are answered, and a takeover", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		first := alice.Call("INVITE", bob.AOR)
		rings := bob.Expect(0, "INVITE")
		second := sameCall(alice, first, "INVITE", carol.AOR, cseqOf(first))
		carolOK := connect(alice, carol, second)
		bob.Answer(rings, 200)
		bobOK := alice.Expect(200, "INVITE")
		c.lives(successor, true, 3, 6)
		c.Sleep(10 * time.Second)
		sendBye(alice, carol, second, carolOK)
		sendBye(alice, bob, first, bobOK)
		c.wantRecords(t, bobTalked, carolTalked)
	})
	threePhones(t, "an INVITE with the To tag of a subscription", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		subscribe := alice.Call("SUBSCRIBE", bob.AOR, "Event: conference")
		bob.Answer(bob.Expect(0, "SUBSCRIBE"), 200)
		wantRejected(alice, alice.InDialog("INVITE", subscribe, alice.Expect(200, "SUBSCRIBE")), 481)
	})
	threePhones(t, "an INVITE with the To tag of a call that has ended", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		invite := alice.Request("INVITE", bob.AOR)
		wantRejected(alice, alice.InDialog("INVITE", invite, talk(c, alice, bob, invite)), 481)
		c.wantRecords(t, bobTalked)
	})
	threePhones(t, "an INVITE in lower case, which a lenient phone would answer", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		for _, method := range []string{"invite", "Invite"} {
			alice.Call(method, bob.AOR)
			alice.Expect(501, method)
		}
		c.wantRecords(t)
	})
	threePhones(t, "early media that ends with a challenge", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		invite := alice.Call("INVITE", bob.AOR)
		rings := bob.Expect(0, "INVITE")
		bob.Answer(rings, 183)
		alice.Expect(183, "INVITE")
		decline(alice, bob, invite, rings, 401)
		c.wantRecords(t, "401 sip:bob@ims.test 0")
	})
	threePhones(t, "padding that pushes the callee out of the record", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		padding := strings.Repeat("-", cdr.MaxText)
		for _, uri := range []string{"tel:+" + padding + "4930222", "sip:+" + padding + "4930222@ims.test"} {
			invite := alice.Call("INVITE", uri, "Call-ID: "+strings.Repeat("<", 2*cdr.MaxText))
			decline(alice, bob, invite, bob.Expect(0, "INVITE"), 486)
			c.wantRecords(t, "486 tel:+4930222 0")
		}
	})
}
