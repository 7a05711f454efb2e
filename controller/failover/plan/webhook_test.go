package plan

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestARemovalLosesWebhookEventsOnlyByForce(t *testing.T) {
	const events = "the pending webhook events or e-mails of w1"
	c := newMembers(t)
	c.commit(state.Command{PutWorker: &state.Worker{ID: "w1", Kind: state.WebCall, Node: "n1"}})
	c.commit(state.Command{SetMode: &state.SetMode{Worker: "w1", Mode: state.Drained}})
	for kind, target := range map[string]string{api.WorkerRemove: "w1", api.NodeRemove: "n1"} {
		for _, tt := range []struct{ pending, force bool }{{false, false}, {true, false}, {true, true}} {
			c.WebhookPending = map[string]bool{"w1": tt.pending}
			p, err := Make(c.View, api.PlanRequest{Kind: kind, Target: target, Force: tt.force})
			held, lost := fmt.Sprint(err), ""
			if err == nil {
				held, lost = fmt.Sprint(p.Removal), fmt.Sprint(p.Effects.Data)
			}
			if strings.Contains(held, events) != (tt.pending && !tt.force) || strings.Contains(lost, events) != tt.force {
				t.Errorf("%s, %+v: held by %s, loses %s", kind, tt, held, lost)
			}
		}
	}
}
