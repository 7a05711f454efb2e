package api

import (
	"context"
	"net/http"
	"time"
)

// PathJoinToken takes a JoinTokenRequest by POST, and returns a JoinToken.
const PathJoinToken = "/v1/join-token"

// JoinTokenRequest asks a node with the CA key for a token.
type JoinTokenRequest struct {
	Node     string        `json:"node"`
	Role     string        `json:"role,omitempty"`        // controller, worker or witness; default: a member's role, or controller
	Validity time.Duration `json:"validity_ns,omitempty"` // default: 30 minutes
	DryRun   bool          `json:"dry_run,omitempty"`     // return only node, role and effects
}

// JoinToken lets one machine join the cluster.
type JoinToken struct {
	Token       string    `json:"token"` // a secret
	Node        string    `json:"node"`
	Role        string    `json:"role"`
	Expires     time.Time `json:"expires,omitzero"`
	Replaced    bool      `json:"replaced"`    // an unused token for the same node was revoked
	Fingerprint string    `json:"fingerprint"` // of the CA certificate
	Effects     []string  `json:"effects"`     // what the join does to the votes, then warnings
}

// CreateJoinToken makes a token that is valid at the answering node.
func (c *Client) CreateJoinToken(ctx context.Context, r JoinTokenRequest) (JoinToken, error) {
	return post[JoinToken](ctx, c, http.MethodPost, PathJoinToken, r)
}
