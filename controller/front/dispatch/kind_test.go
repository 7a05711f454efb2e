package dispatch

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// The S-CSCF has no rule of its own, so its groups stand in for those of any other kind.
func TestARequestWithoutATokenNeedsAPublicEntry(t *testing.T) {
	m, err := sipmsg.Parse([]byte(message("INVITE sip:bob@ims.test SIP/2.0")))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name    string
		traits  state.Traits
		down    state.GroupID
		verdict Verdict
		group   state.GroupID
		status  int
	}{
		{name: "a public entry leads to the worker of this node", traits: state.Public, verdict: To, group: s1},
		{name: "or to another node's if that is down", traits: state.Public, down: s1, verdict: To, group: s2},
		{name: "any other entry answers 403", verdict: Reply, status: 403},
	} {
		in := Input{Message: m, Flow: phone, State: cluster(t), Tables: tables{gone: map[state.GroupID]bool{tt.down: true}}}
		got := in.withoutToken(state.KindInfo{Kind: state.SCSCF, Traits: tt.traits}, sipmsg.URI{})
		if got.Verdict != tt.verdict || got.Group != tt.group || got.Status != tt.status {
			t.Errorf("%s: got %+v", tt.name, got)
		}
	}
}
