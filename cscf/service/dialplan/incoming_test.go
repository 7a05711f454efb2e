package dialplan

import (
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestACallStaysWithTheUserThatItsRouteHasFound(t *testing.T) {
	st := cluster(t, "DE",
		state.Route{Incoming: true, Match: "+4930555023", Users: []string{bob}},
		state.Route{Incoming: true, Match: "+4930555024", Users: []string{"sip:removed@ims.test"}},
		state.Route{Incoming: true, Match: "+49305550*", Subscribers: true, Strip: 8},
		state.Route{Incoming: true, Match: "*", From: "a", Users: []string{alice}, RingSeconds: 20},
		state.Route{Incoming: true, Match: "*", From: "a", Mailbox: bob, Priority: 1},
		state.Route{Incoming: true, Match: "*", From: "pbx", Subscribers: true},
		state.Route{Incoming: true, Match: "*", From: "pbx", Trunk: "a", Priority: 1})
	desk := alice + " mailbox " + bob
	expectFrom(t, st, "a", map[string]string{"030555023": bob, "030555021": uri("21"), "030555099": desk, "030555024": "sip:removed@ims.test " + desk})
	expectFrom(t, st, "pbx", map[string]string{"21": uri("21"), "030555023": bob, "0891234567": "a +49891234567"})
}

func TestAnOverflowThatCanTakeNoCallIsSkipped(t *testing.T) {
	const number, gone = "+4930555023", "sip:removed@ims.test"
	first := state.Route{Incoming: true, Match: number, Users: []string{bob}, RingSeconds: 10}
	overflow := func(priority int, r state.Route) state.Route {
		r.Incoming, r.Match, r.Priority = true, number, priority
		return r
	}
	for name, c := range map[string]struct {
		routes []state.Route
		steps  int
		ring   time.Duration
	}{
		"a removed user":    {[]state.Route{overflow(1, state.Route{Users: []string{gone}})}, 1, 0},
		"a removed mailbox": {[]state.Route{overflow(1, state.Route{Mailbox: gone})}, 1, 0},
		"a user after it":   {[]state.Route{overflow(1, state.Route{Users: []string{gone}}), overflow(2, state.Route{Users: []string{alice}})}, 2, 10 * time.Second},
		"one user is left":  {[]state.Route{overflow(1, state.Route{Users: []string{gone, alice}})}, 2, 10 * time.Second},
	} {
		d := Incoming(cluster(t, "DE", append(c.routes, first)...), domain, &state.Trunk{Name: "a"}, number, "", "")
		if len(d.Steps) != c.steps || d.Steps[0].Ring != c.ring {
			t.Errorf("%s: got %s with the ring time %v, want %d steps and %v", name, summary(d), d.Steps[0].Ring, c.steps, c.ring)
		}
	}
}

func TestNumbersOfUnknownCostNeedTheHighestClass(t *testing.T) {
	for region, personal := range map[string]string{"GB": "07012345678", "DE": "070012345678", "US": "15002345678"} {
		st := apply(t, cluster(t, region, world, outsideLine), set(state.ClassSetting, state.ClassInternational))
		expect(t, st, map[string]string{
			personal: "403 premium", "9" + personal: "403 premium", "+447012345678": "403 premium", "+37110000000": "403 premium", "+37163123456": "a +37163123456",
		})
	}
	expect(t, cluster(t, "DE", state.Route{Match: "+49700", Trunk: "a", Class: state.ClassNational}), map[string]string{"070012345678": "a +4970012345678"})
}

func TestAnAccessCodeOfAPBXIsNoCountryCode(t *testing.T) {
	st := cluster(t, "US", state.Route{Incoming: true, Match: "9*", From: "a", Trunk: "b", Strip: 1})
	d := Incoming(st, domain, &state.Trunk{Name: "a", Format: state.FormatDigits}, "912125550123", "201", "")
	if len(d.Steps) != 1 || d.Steps[0].Trunk != "b" {
		t.Errorf("got %s, want the trunk b", summary(d))
	}
}
