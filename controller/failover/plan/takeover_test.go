package plan

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

func TestNoTakeoverFromANodeWhoseHandshakeFails(t *testing.T) {
	const rejection = "node n2 answers, but its certificate has expired by this clock"
	v := view(three(t))
	v.Self, v.Leader, v.Up = "n1", "", map[string]bool{"n1": true}
	v.Membership = state.Membership{Members: []state.Member{{Name: "n1"}, {Name: "n2"}}}
	v.Answers = map[string]membership.Answer{"n2": {Rejection: rejection}}
	_, err := Make(v, api.PlanRequest{Kind: api.ClusterTakeover})
	if !strings.Contains(fmt.Sprint(err), rejection) {
		t.Errorf("got %v, want a refusal that says why", err)
	}
}
