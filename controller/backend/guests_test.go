package backend

import (
	"context"
	"errors"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
)

func TestAGroupWithoutServiceMayHaveCallsAtOtherNodes(t *testing.T) {
	c := cscftest.New(t)
	c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
	c.AddGroup(state.PCSCF, "a")
	down := c.AddGroup(state.PCSCF, "b")
	c.Apply(state.Command{Unserve: &state.Unserve{Group: down, Epoch: 1}})
	query := func(_ context.Context, g state.GroupID, _ []byte) ([]byte, error) {
		if g == down {
			return nil, errors.New("no worker process")
		}
		return []byte("{}"), nil
	}
	for _, tt := range []struct {
		request api.PlanRequest
		unknown int
	}{
		{api.PlanRequest{Kind: api.NodeRemove, Target: "a"}, 1},
		{api.PlanRequest{Kind: api.WorkerRemove, Target: "p1"}, 1},
		{api.PlanRequest{Kind: api.NodeRemove, Target: "b"}, 0},
		{api.PlanRequest{Kind: api.WorkerRemove, Target: "p2"}, 0},
	} {
		v := plan.View{State: c.State()}
		if countGuests(t.Context(), query, &v, tt.request); v.UnknownGuests != tt.unknown {
			t.Errorf("%+v: %d P-CSCFs are uncounted, want %d", tt.request, v.UnknownGuests, tt.unknown)
		}
	}
}
