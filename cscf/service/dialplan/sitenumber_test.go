package dialplan

import (
	"strings"
	"testing"

	"bellwether/controller/state"
)

func TestAnEmergencyCallShowsANumberOfItsSite(t *testing.T) {
	const berlin, munich = "+49305550100", "+49895550100"
	did := func(number, from string) state.Command {
		return state.PutRoutes(state.Route{Incoming: true, Match: number, From: from, Users: []string{alice}})
	}
	callerID := func(number string) state.Command {
		return state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "alice", Number: number}}}
	}
	trunk := func(name, number string) state.Command {
		return state.PutTrunk(state.Trunk{Name: name, Server: "sip:" + name + ".test", Number: number})
	}
	type cmds = []state.Command
	for _, c := range []struct {
		name string
		set  cmds
		at   string
		want string // over the own trunk, and over the others
	}{
		{"a user without a number", nil, "south", munich + " " + munich},
		{"a DID of the site's block", cmds{did("+49305550103", "")}, "north", "+49305550103 +49305550103"},
		{"the same user at another site", cmds{did("+49305550103", "")}, "south", munich + " " + munich},
		{"a caller id of another site", cmds{callerID(berlin)}, "south", munich + " " + munich},
		{"a mobile number", cmds{callerID("+491711234567")}, "north", berlin + " " + berlin},
		{"a DID of no known site", cmds{did("+49301234567", "")}, "north", berlin + " " + berlin},
		{"a DID that is routed from the site's trunk", cmds{did("+49301234567", "a")}, "north", "+49301234567 +49301234567"},
		{"a DID at each site", cmds{did("+49301234567", "a"), did("+49897654321", "b")}, "south", "+49897654321 +49897654321"},
		{"two sites in one block", cmds{trunk("b", "+49305550200"), did("+49305550103", "")}, "south", "+49305550200 +49305550200"},
		{"a DID between them", cmds{trunk("b", "+49305550200"), did("+49305550303", "")}, "north", berlin + " " + berlin},
		{"an own trunk without a number shows no other site's", cmds{trunk("b", ""), did("+49305550103", "")}, "south", " +49305550103"},
		{"but one of no known site", cmds{trunk("b", ""), callerID("+49897654321")}, "south", "+49897654321 +49897654321"},
		{"a site without a trunk shows no third site's", cmds{did("+49895550122", "")}, "ship", berlin + " +49895550122"},
		{"but the emergency caller id of the trunk's", cmds{{DialPlan: &state.DialPlanChange{
			PutCaller: &state.Caller{IMPI: "alice", Number: "+49305550177", EmergencyNumber: "+49305550178"},
		}}}, "ship", "+49305550178 " + munich},
		{"a site without a trunk", cmds{callerID("+49401234567")}, "ship", "+49401234567 +49401234567"},
	} {
		st := cluster(t, "DE", state.Route{Match: "+", Trunk: "a"}, state.Route{Match: "+", Trunk: "b"})
		st = apply(t, st, append(cmds{trunk("a", berlin), trunk("b", munich)}, c.set...)...)
		sites := Sites{Self: c.at, Trunks: map[string]Site{"a": {PN: "north", ShareEmergency: true}, "b": {PN: "south", ShareEmergency: true}}}
		d, _ := sites.Outgoing(st, domain, alice, uri("112"), "")
		var shown []string
		for _, s := range d.Steps {
			shown = append(shown, s.CallerID)
		}
		if got := strings.Join(shown, " "); got != c.want {
			t.Errorf("%s: the call shows %q, want %q", c.name, got, c.want)
		}
	}
}
