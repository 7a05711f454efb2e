package api

import (
	"context"
	"net/http"
)

// The routes by which "backup restore --user" reaches a running cluster. Only a node's own socket has them.
const (
	PathRestoreUser      = "/restore/user"      // POST a UserRestore; RestoredUsers
	PathRestoreVoicemail = "/restore/voicemail" // POST a query of the voicemail store; its reply
)

// RestoredUsers is what a restore does to users. Each list is in order, and names them by IMPI.
type RestoredUsers struct {
	Returning   []string     `json:"returning,omitempty"`   // who do not exist now
	Forwardings []Forwarding `json:"forwardings,omitempty"` // that are not set now
	// Displaced are left out of a ring, since their numbers have other holders. Their mailboxes are set aside.
	Displaced []string `json:"displaced,omitempty"`
	// Lost are a cluster's users who were added after the backup.
	Lost []string `json:"lost,omitempty"`
	// Locked are those of Returning who get no password and no SIM, since they were removed after the backup.
	Locked []string `json:"locked,omitempty"`
	// Replaced keep the password, the SIM or the barring that they got after the backup.
	Replaced []string `json:"replaced,omitempty"`
}

// Forwarding says where some of a user's calls go.
type Forwarding struct {
	User   string `json:"user"`
	Target string `json:"target"`
}

// UserRestore has a user of a backup, with the secrets.
type UserRestore struct {
	ClusterID string `json:"cluster_id"` // of the backup
	User      []byte `json:"user"`       // in CBOR
	DryRun    bool   `json:"dry_run,omitempty"`
}

// RestoreUser adds what the cluster state lacks of a user.
func (c *Client) RestoreUser(ctx context.Context, r UserRestore) (RestoredUsers, error) {
	return post[RestoredUsers](ctx, c, http.MethodPost, PathRestoreUser, r)
}

// AskVoicemailStore passes a query to the worker that has the mailboxes.
func (c *Client) AskVoicemailStore(ctx context.Context, query []byte) ([]byte, error) {
	return post[[]byte](ctx, c, http.MethodPost, PathRestoreVoicemail, query)
}
