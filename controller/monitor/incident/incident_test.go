package incident

import (
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

func TestAForcedFailoverIsUnknownUntilItsLossIsCounted(t *testing.T) {
	start := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	v := View{Now: start, State: state.New(), Lead: &Lead{}, Nodes: map[string]Node{"n1": {Up: true}, "n2": {Up: true}}}
	apply := func(cmd state.Command) {
		var results []state.Result
		if v.State, results = v.State.Apply(v.State.Index()+1, []state.Command{cmd}); results[0].Err != nil {
			t.Fatal(results[0].Err)
		}
	}
	var tracker Tracker
	step := func(want string) {
		t.Helper()
		v.Now = v.Now.Add(time.Second)
		tracker.Step(v) // its commit fails
		for _, in := range tracker.Step(v) {
			apply(state.Command{PutIncident: &in})
		}
		got := ""
		for _, in := range List(v.State) {
			got += in.Summary() + "; kept: " + in.Kept()
		}
		if again := tracker.Step(v); got != want || len(again) > 0 {
			t.Fatalf("got %q and then %v, want %q", got, again, want)
		}
	}
	apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.IncidentVersion}})
	for _, n := range []string{"1", "2"} {
		apply(state.Command{PutNode: &state.Node{Name: "n" + n, Service: netip.MustParseAddr("192.0.2." + n)}})
		apply(state.Command{PutWorker: &state.Worker{ID: "s" + n, Kind: state.SCSCF, Node: "n" + n}})
		apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "user" + n, Hint: 1}})
	}
	apply(state.Command{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}})
	v.Services = map[state.GroupID]hub.Service{1: {Node: "n1", Process: 1, Reported: start}}
	step("")

	clear(v.Services)
	v.Nodes["n1"] = Node{Seen: v.Now}
	step("n1 went down; outage unknown, lost: unknown; kept: unknown")

	v.Now = start.Add(5 * time.Minute)
	apply(state.Command{Takeover: &state.Takeover{Group: 1, From: "s1", To: "s2", Epoch: 1, Reason: state.Operator, Forced: true}})
	v.Services[1] = hub.Service{Node: "n2", Process: 2, Since: v.Now, Reported: v.Now, Found: rpc.Held{Users: 1}}
	step("n1 went down; outage 5m0s, lost: 1 registration, calls unknown; kept: 1 registration, 0 call legs")
}
