package api

import (
	"context"
	"net/http"
	"time"
)

// PathUpgrade takes an Upgrade by POST.
const PathUpgrade = "/v1/upgrade"

// UpgradeLease is for how long an Upgrade keeps others out.
const UpgradeLease = 15 * time.Second

// Upgrade takes or prolongs the cluster's one leave to restart nodes. It is a Conflict
// while somebody else has it.
type Upgrade struct {
	ID      string `json:"id"`                // of who asks, 1 to 64 bytes
	Restart string `json:"restart,omitempty"` // node that is to run what is installed there
	End     bool   `json:"end,omitempty"`     // gives it back
}

// Upgrade asks for one.
func (c *Client) Upgrade(ctx context.Context, u Upgrade) error {
	_, err := post[Upgrade](ctx, c, http.MethodPost, PathUpgrade, u)
	return err
}

// Versions is what a node runs, and what is installed there if that is something else.
func (n Node) Versions() string {
	if n.Installed == "" {
		return n.Version
	}
	return n.Version + " (" + n.Installed + " installed)"
}
