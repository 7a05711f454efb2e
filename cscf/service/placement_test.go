package service

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"

	"bellwether/controller/state"
)

func TestMediaCallsAreSpreadEvenly(t *testing.T) {
	upgraded := state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}
	failedOver := func(g state.GroupID, to string) []state.Command {
		from := fmt.Sprint("v", g)
		return []state.Command{upgraded, {SetPartner: &state.SetPartner{Worker: from, Partner: to}},
			{Takeover: &state.Takeover{Group: g, From: from, To: to, Epoch: 1, Reason: state.Operator, Forced: true}}}
	}
	for _, tt := range []struct {
		name   string
		nodes  int
		then   []state.Command
		silent state.GroupID
		want   string // the groups with calls
	}{
		{"three nodes", 3, []state.Command{upgraded}, 0, "[1 2 3]"},
		{"nine nodes", 9, []state.Command{upgraded}, 0, "[1 2 3 4 5 6 7 8 9]"},
		{"a drained worker gets none", 3, []state.Command{upgraded, {SetMode: &state.SetMode{Worker: "v2", Mode: state.Drained}}}, 0, "[1 3]"},
		{"nor does one that is down", 3, []state.Command{upgraded}, 3, "[1 2]"},
		{"a failover does not double a share", 4, failedOver(3, "v4"), 0, "[1 2 4]"},
		{"nor does that of the mailboxes", 4, failedOver(1, "v2"), 0, "[1 3 4]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var cmds []state.Command
			for i := 1; i <= tt.nodes; i++ {
				n := &state.Node{Name: fmt.Sprint("n", i), Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})}
				cmds = append(cmds, state.Command{PutNode: n}, state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("v", i), Kind: state.Voicemail, Node: n.Name}})
			}
			st, results := state.New().Apply(1, append(cmds, tt.then...))
			for _, r := range results {
				if err := r.Check(); err != nil {
					t.Fatal(err)
				}
			}
			calls, count := 100*tt.nodes, map[state.GroupID]int{}
			for i := range calls {
				count[PlaceMedia(st, fmt.Sprintf("%d-4711@192.0.2.100", i), func(g state.GroupID) bool { return g != tt.silent })]++
			}
			share := float64(slices.Max(slices.Collect(maps.Values(count)))*len(count)) / float64(calls)
			if t.Logf("the busiest node has %.2f times the mean: %v", share, count); share > 1.3 || fmt.Sprint(slices.Sorted(maps.Keys(count))) != tt.want {
				t.Errorf("want at most 1.3, among the groups %s", tt.want)
			}
		})
	}
}
