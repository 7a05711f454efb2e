package p2p

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/ring"
)

//test:long
func TestARingNamesEachPNWhosePhonesCannotCall112(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "101", "201")
		hq, north := operate(t, ring[0]), operate(t, ring[1]) // the third PN has no phones
		at := string(ring[1].Peer())
		newPhone(t, "101", ring[0], false).register(200)
		newPhone(t, "201", ring[1], false).register(200)
		alarms := func(want ...string) {
			t.Helper()
			time.Sleep(80 * time.Second)
			for _, o := range []operator{hq, north} {
				st, err := o.Status(t.Context())
				must(t, err)
				var got []string
				for _, a := range st.Alarms {
					if strings.Contains(a.Code, "emergency") {
						got = append(got, a.Code)
					}
				}
				if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
					t.Fatalf("PN %s has the alarms %q, want %q", o.at.Peer(), got, want)
				}
			}
		}
		warns := func(result any, err error, want string) {
			t.Helper()
			if got := fmt.Sprint(result); err != nil || !strings.Contains(got, want) {
				t.Fatalf("got %s, %v; want %s", got, err, want)
			}
		}
		hq.set("dial.country", "DE")
		alarms() // there has never been a trunk

		hq.provider("hq", nil)
		alarms("no_emergency_route:" + at)
		hq.explains(api.RouteQuery{Number: "112", From: "201"}, "^from PN "+at+": 112 is refused with 380")
		north.explains(api.RouteQuery{Number: "112", From: "101"}, "112 is an emergency call.*trunk hq")
		access, err := hq.EmergencyAccess(t.Context())
		warns(access.Problems, err, "no trunk carries emergency calls of PN "+at)
		added, err := north.PutSubscriber(t.Context(), newSubscriber("110", "secret"), false)
		warns(added, err, "calls to 110 go to the emergency services")
		menu, err := north.SetAttendant(t.Context(), "0112", api.AttendantChange{Menu: []byte("menus: {main: {keys: {1: transfer 101}}}")})
		warns(menu.Warnings, err, "calls to 0112 go to sip:0112@")

		hq.change("hq", func(s *api.TrunkSettings) { s.ShareEmergency = true })
		north.provider("own", nil)
		imported, err := hq.PutRoutes(t.Context(), api.RouteChange{Routes: []api.Route{{Match: "+33", Trunk: "own"}}, Replace: true})
		warns(imported, err, "trunk own keeps the emergency calls")
		removed, err := hq.RemoveTrunk(t.Context(), api.TrunkRemoval{Name: "own", Force: true})
		warns(removed, err, "emergency calls of PN "+at+" now leave by trunk hq")
		alarms()

		removed, err = north.RemoveTrunk(t.Context(), api.TrunkRemoval{Name: "hq", Force: true})
		warns(removed, err, "no trunk carries emergency calls of PN "+string(ring[0].Peer()))
		alarms("no_emergency_route:"+at, "no_emergency_route:"+string(ring[0].Peer()))
		hq.set("dial.no_emergency_calls", at)
		alarms("no_emergency_route:" + string(ring[0].Peer()))
	})
}

//test:long
func TestAPNThatLeavesWithTheOnlyTrunkRaisesAnAlarm(t *testing.T) {
	simulate(t, func(t *testing.T) {
		pns := newRing(t, 2, "101")
		hq, leaver := operate(t, pns[0]), operate(t, pns[1])
		newPhone(t, "101", pns[0], false).register(200)
		leaver.set("dial.country", "DE")
		leaver.provider("only", func(s *api.TrunkSettings) { s.ShareEmergency = true })
		hq.explains(api.RouteQuery{Number: "112"}, "trunk only")
		menu, err := hq.SetAttendant(t.Context(), "50", api.AttendantChange{Menu: []byte("menus: {main: {keys: {1: transfer 112, 2: transfer 101}}}")})
		if got := fmt.Sprint(menu.Warnings); err != nil || got != "[the menu's transfer to 112 is refused, since that is an emergency number]" {
			t.Errorf("a menu warns %s, %v", got, err)
		}

		r, err := pns[0].Client.Ring(t.Context())
		must(t, err)
		plan, err := ring.PlanLeave(r, string(pns[1].Peer()))
		if err != nil || !strings.Contains(plan.String(), "Trunk only stops, also for emergency calls") {
			t.Errorf("the plan is %v, %v", plan, err)
		}
		must(t, pns[0].LeaveRing(t.Context(), plan.PN, false))
		time.Sleep(80 * time.Second)
		st, err := hq.Status(t.Context())
		if err != nil || !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Code == "emergency_trunks_down:"+string(pns[0].Peer()) }) {
			t.Errorf("the alarms are %+v, %v", st.Alarms, err)
		}
	})
}
