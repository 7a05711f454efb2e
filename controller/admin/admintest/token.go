package admintest

import (
	"context"

	"bellwether/controller/api"
)

// CreateJoinToken returns a token that names its node.
func (s *Source) CreateJoinToken(_ context.Context, r api.JoinTokenRequest) (api.JoinToken, error) {
	t := api.JoinToken{Node: r.Node, Role: r.Role, Effects: []string{"node " + r.Node + " will not vote"}}
	if !r.DryRun {
		t.Token, t.Fingerprint = "bwjoin1-"+r.Node+"-"+r.Role, "1a2b-3c4d-5e6f-7a8b-9c0d"
	}
	return t, s.Err
}
