package p2p

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestALeaveReleasesTheCallsThatNeedThePN(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001", "1002", "1003")
		staying, leaving := operate(t, ring[0]), operate(t, ring[1])
		leaving.set("dial.country", "DE")
		acme := leaving.provider("acme", func(s *api.TrunkSettings) { s.Share = true })
		staying.explains(api.RouteQuery{Number: "0891234567"}, "trunk acme at PN")
		alice, bob, carol := newTalker(t, "1001", ring[0], false), newTalker(t, "1002", ring[1], true), newPhone(t, "1003", ring[0], false)
		alice.invites(bob)
		alice.acknowledge(bob.accepts(bob.takes("INVITE"), alice))
		bob.expect("ACK")
		carol.register(200)
		carol.dial(number("0891234567"))
		acme.answer(acme.expect("INVITE"), offer)
		carol.acknowledge(carol.expect(200))
		acme.expect("ACK")

		left := make(chan error, 1)
		go func() { left <- ring[1].LeaveRing(t.Context(), string(ring[1].Peer()), false) }()
		for _, p := range []*phone{alice.phone, bob.phone, carol, acme} {
			p.respond(p.expect("BYE"), 200)
		}
		must(t, <-left)
		awaitRecords(t, staying, 2)
	})
}

func TestALeaveEndsAnEmergencyCallOnlyByForce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001")
		leaving := operate(t, ring[1])
		leaving.set("dial.country", "DE")
		acme := leaving.provider("acme", nil)
		leaving.route(api.Route{Match: "emergency", Trunk: "acme"})
		alice := newPhone(t, "1001", ring[1], false)
		alice.register(200)
		alice.dial(number("112"))
		acme.answer(acme.expect("INVITE"), offer)
		alice.acknowledge(alice.expect(200))
		acme.expect("ACK")

		if err := ring[1].LeaveRing(t.Context(), string(ring[1].Peer()), false); err == nil || !strings.Contains(err.Error(), "emergency call") {
			t.Fatalf("the leave: %v", err)
		}
		left := make(chan error, 1)
		go func() { left <- ring[1].LeaveRing(t.Context(), string(ring[1].Peer()), true) }()
		alice.respond(alice.expect("BYE"), 200)
		acme.respond(acme.expect("BYE"), 200)
		must(t, <-left)
		awaitRecords(t, operate(t, ring[0]), 1)
	})
}

// awaitRecords waits for the records of calls that a leave has released.
func awaitRecords(t *testing.T, at operator, count int) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		page, err := at.CallRecords(t.Context(), api.CallRecordQuery{})
		ok := err == nil && len(page.Records) == count
		for _, r := range page.Records {
			ok = ok && r.Outcome == "answered" && r.EndedBy == "network" && strings.Contains(r.Reason, "PN left")
		}
		if !ok {
			return fmt.Errorf("the records are %+v, %v", page.Records, err)
		}
		return nil
	})
}
