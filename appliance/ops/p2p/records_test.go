package p2p

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// released answers the BYE of an operator's hang-up.
func (p *phone) released() {
	p.t.Helper()
	bye := p.expect("BYE")
	if p.respond(bye, 200); !strings.Contains(header(bye, "Reason"), "ended by an operator") {
		p.t.Errorf("%s gets\n%s", p.user, bye.Bytes())
	}
}

func TestOutsideCallsAreEndedAndRecorded(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001")
		here, there := operate(t, ring[0]), operate(t, ring[1])
		here.set("dial.country", "DE")
		acme := here.provider("acme", func(s *api.TrunkSettings) { s.Share = true })
		here.route(api.Route{Match: "+4930555001", Users: []string{"1001"}})
		there.explains(api.RouteQuery{Number: "0891234567"}, "trunk acme at PN")
		alice := newPhone(t, "1001", ring[1], false)
		alice.register(200)
		hangUp := func(h api.HangUp) {
			t.Helper()
			if list, err := here.Calls(t.Context(), api.CallQuery{}); err != nil || len(list.Calls) != 1 || list.Calls[0].State != "confirmed" {
				t.Fatalf("the calls are %+v, %v", list, err)
			}
			if r, err := there.HangUp(t.Context(), h); err != nil || len(r.Ended) != 1 {
				t.Fatalf("hang up %+v: %+v, %v", h, r, err)
			}
			alice.released()
			acme.respond(acme.expect("BYE"), 200)
		}

		acme.ring("+4930555001", offer)
		alice.answer(alice.expect("INVITE"), offer)
		ok := acme.expect(200)
		acme.acknowledge(ok)
		alice.expect("ACK")
		hangUp(api.HangUp{Trunk: "acme"})

		alice.dial(number("0891234567"))
		acme.answer(acme.expect("INVITE"), offer)
		ok = alice.expect(200)
		alice.acknowledge(ok)
		acme.expect("ACK")
		hangUp(api.HangUp{User: "1001"})

		want := []string{
			fmt.Sprintf("sip:1001@%s in= out=acme answered network [%s]", domain, ring[1].Peer()),
			fmt.Sprintf("sip:%s@%s in=acme out= answered network [%s]", outsider, domain, ring[0].Peer()),
		}
		listed := func() error {
			page, err := here.CallRecords(t.Context(), api.CallRecordQuery{})
			var got []string
			for _, r := range page.Records {
				caller, _, _ := strings.Cut(r.Caller, ";")
				got = append(got, fmt.Sprintf("%s in=%s out=%s %s %s %v", caller, r.TrunkIn, r.TrunkOut, r.Outcome, r.EndedBy, r.Workers))
			}
			if err != nil || !slices.Equal(got, want) {
				return fmt.Errorf("the records are %q, %v; want %q", got, err, want)
			}
			return nil
		}
		eventually.NoError(t, soak.HangTimeout, listed)
		page, err := there.EndedCalls(t.Context(), api.CallRecordQuery{Trunk: "acme"})
		if c := page.Calls; err != nil || len(c) != 2 || c[0].Dialled != "0891234567" || c[0].TrunkOutTo != "+49891234567" ||
			c[1].Dialled != "+4930555001" || c[1].TrunkInTo != "+4930555001" || c[1].TrunkInFrom == "" {
			t.Errorf("the calls of the trunk are %+v, %v", c, err)
		}
		if strings.Contains(string(ok.Bytes()), "Bellwether-") {
			t.Errorf("a phone gets\n%s", ok.Bytes())
		}
		must(t, ring[1].LeaveRing(t.Context(), string(ring[1].Peer()), false))
		ring[1].stop()
		must(t, listed())
		if _, err := os.Stat(filepath.Join(ring[1].Dir, "cdr")); err == nil {
			t.Error("a PN that joins in the directory would list the records of this ring")
		}
	})
}

func TestAGroupsCallIsNotMissedWhileAMemberTalks(t *testing.T) {
	ring := newRing(t, 1, "1001", "1002")
	here := operate(t, ring[0])
	here.set("dial.country", "DE")
	acme := here.provider("acme", func(*api.TrunkSettings) {})
	here.route(api.Route{Match: "+4930555001", Users: []string{"1001", "1002"}})
	alice, bob := newPhone(t, "1001", ring[0], false), newPhone(t, "1002", ring[0], false)
	alice.register(200)
	bob.register(200)
	here.explains(api.RouteQuery{Number: "+4930555001", FromTrunk: "acme"}, "is accepted.*sip:1002")
	near, answer := alice.listenRTP()
	far, offer := acme.listenRTP()
	acme.ring("+4930555001", offer)
	bob.respond(bob.expect("INVITE"), 486)
	bob.expect("ACK")
	invite := alice.expect("INVITE")
	alice.answer(invite, answer)
	ok := acme.expect(200)
	target := acme.acknowledge(ok)
	alice.expect("ACK")
	near.isHeardBy(t, far, invite)
	far.isHeardBy(t, near, ok)
	eventually.NoError(t, soak.HangTimeout, func() error {
		if list, err := here.Calls(t.Context(), api.CallQuery{}); len(list.Calls) != 1 || !list.Calls[0].Audio.Measured() {
			return fmt.Errorf("the calls are %+v, %v", list, err)
		}
		return nil
	})
	if page, err := here.EndedCalls(t.Context(), api.CallRecordQuery{}); err != nil || len(page.Calls) != 0 {
		t.Errorf("the ended calls are %+v, %v; want none", page.Calls, err)
	}
	acme.send(inDialog(acme, "BYE", target, ok, true))
	alice.respond(alice.expect("BYE"), 200)
	eventually.NoError(t, soak.HangTimeout, func() error {
		page, err := here.EndedCalls(t.Context(), api.CallRecordQuery{})
		if c := page.Calls; err != nil || len(c) != 1 || c[0].Missed || c[0].Outcome != "answered" || len(c[0].Legs) != 2 || !c[0].Audio().Measured() {
			return fmt.Errorf("the calls are %+v, %v; want an answered one with the busy member's leg", c, err)
		}
		return nil
	})
}
