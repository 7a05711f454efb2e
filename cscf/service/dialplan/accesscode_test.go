package dialplan

import (
	"testing"

	"bellwether/controller/state"
)

func TestNoAccessCodeOrDomainAvoidsABlockOrAClass(t *testing.T) {
	st := cluster(t, "US", world, outsideLine, state.Route{Match: "@b.test", Trunk: "b"},
		state.Route{Match: "+1312", Block: true}, state.Route{Match: "+1312556", Trunk: "b"},
		state.Route{Match: "411", Block: true}, state.Route{Match: "911", Block: true},
		state.Route{Match: "+1907", Trunk: "a", Class: state.ClassPremium}, state.Route{Match: "+44", Trunk: "b", Class: state.ClassNational},
		state.Route{Match: "8", Trunk: "pbx", Strip: 1})
	expect(t, apply(t, st, set(state.AreaCodeSetting, "312")), map[string]string{
		"9 1 312 555 0123": "403", "9 312 555 0123": "403", "9 555 0123": "403", "sip:3125550123@b.test": "403", "9411": "403",
		"9 1 907 555 0123": "403 premium", "sip:+19075550123@b.test": "403 premium", "9 011 44 2079460000": "403 international",
		"9 1 312 556 0123": "a +13125560123", "9911": "SOS a 911 b 911", "8411": "pbx 411", "sip:411@b.test": "b 411 b.test",
	})
	st = apply(t, st, set(state.ClassSetting, state.ClassPremium), state.PutRoutes(state.Route{Match: "9", Trunk: "a", Strip: 1, Prepend: "70"}))
	expect(t, st, map[string]string{"9 312 555 0123": "403", "9 907 555 0123": "a 709075550123"})
	expectFrom(t, cluster(t, "US", state.Route{Incoming: true, Match: "9*", From: "b", Trunk: "a", Strip: 1},
		state.Route{Incoming: true, Match: "+1312*", From: "b", Block: true}, state.Route{Incoming: true, Match: "*", From: "b", Block: true}), "b",
		map[string]string{"913125550123": "403", "912125550123": "a +12125550123", "9911": "SOS a 911"})
}

func TestALocalNumberAfterAnAccessCodeGetsTheAreaCode(t *testing.T) {
	st := cluster(t, "US", outsideLine)
	expect(t, st, map[string]string{"9 555 0123": "403 premium"})
	expect(t, apply(t, st, set(state.AreaCodeSetting, "212")), map[string]string{"9 555 0123": "a +12125550123", "9411": "a 411"})
	expect(t, apply(t, cluster(t, "DE", outsideLine), set(state.AreaCodeSetting, "30")), map[string]string{
		"9 1234567": "a +49301234567", "9 116117": "a 116117", "9 11833": "403 premium", "9 442079460000": "403 premium",
	})
}

// In the US, 933 reads back the address that the emergency services have for the caller id.
func TestAServiceNumberSeesThePublicCallerID(t *testing.T) {
	for _, tt := range []struct {
		routes []state.Route
		want   string
	}{
		{[]state.Route{outsideLine}, "+4930555010"},
		{[]state.Route{world, outsideLine}, "+4930555010"},
		{[]state.Route{world, {Match: "933", Trunk: "a"}}, "+4930555010"},
		{[]state.Route{world, {Match: "933", Trunk: "pbx"}}, "21"},
	} {
		if got := Outgoing(cluster(t, "US", tt.routes...), domain, alice, uri("933"), "id").Steps[0].CallerID; got != tt.want {
			t.Errorf("%+v: got %s, want %s", tt.routes, got, tt.want)
		}
	}
}
