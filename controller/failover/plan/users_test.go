package plan

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestAPlanCountsEachUserOnce(t *testing.T) {
	more := []state.Command{outOfSync}
	for impi, groups := range map[string][2]state.GroupID{"both@x": {1, 2}, "p@x": {1, 4}, "s@x": {3, 2}, "neither@x": {3, 4}} {
		sub := state.Subscriber{IMPI: impi, Realm: "x", Identities: []state.Identity{{URI: "sip:" + impi}}}
		more = append(more, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}},
			state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: "sip:" + impi, Hint: groups[0]}},
			state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: impi, Hint: groups[1]}})
	}
	p, err := Make(view(three(t, more...)), api.PlanRequest{Kind: api.NodeFailover, Target: "n1", Force: true})
	if err != nil {
		t.Fatal(err)
	}
	if e := p.Effects; e.Users != 3+2 || e.Exposed != 2+1 { // three puts another user into each group
		t.Errorf("%d users move and %d are exposed, want 5 and 3", e.Users, e.Exposed)
	}
}
