package incident

import (
	"net/netip"
	"testing"

	"bellwether/controller/state"
)

func TestAMachineForWebCallsIsNotAllNodes(t *testing.T) {
	st, results := state.New().Apply(1, []state.Command{
		{RaiseSchema: &state.RaiseSchema{To: state.Version}},
		{PutNode: &state.Node{Name: "n1", ClusterAddr: "127.0.0.1:7400", Service: netip.MustParseAddr("127.0.0.1"), P: 1, I: 2, S: 3}},
		{PutWorker: &state.Worker{ID: "w1", Node: "n1", Kind: state.WebCall}},
	})
	if got := describeIn(st, state.Incident{Cause: Stop}).Text; got != "stop of the service" {
		t.Errorf("got %q, after %+v", got, results)
	}
}
