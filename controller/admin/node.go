package admin

import (
	"context"
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) nodeRoutes() []Route {
	return []Route{{
		ID: "getVersion", Method: "GET", Path: api.PathVersion, Role: api.Viewer,
		Summary: "Get the version of this node", Response: api.Version{},
		answer: func(r *http.Request) (any, error) { return h.src.Version(r.Context()) },
	}, {
		ID: "backUp", Method: "POST", Path: api.PathBackup, Role: api.Administrator,
		Summary: "Write a backup to a file on this node",
		Request: api.BackupRequest{}, Example: `{}`, Response: api.Backup{},
		answer: received(func(r *http.Request, q api.BackupRequest) (any, error) { return h.src.Backup(r.Context(), q.File) }),
	}, {
		ID: "backupProgress", Method: "GET", Path: api.PathBackup, Role: api.Viewer,
		Summary:  "The progress of the backup that this node is writing",
		Response: api.BackupProgress{},
		answer:   func(r *http.Request) (any, error) { return h.src.BackupProgress(r.Context()) },
	}, {
		ID: "getProfile", Method: "GET", Path: api.PathProfile, Role: api.Administrator, // it costs the node
		Summary: "Get a pprof profile of a process of this node",
		Params: []Param{
			oneOf("process", "The process.", true, api.FrontProcess, api.WorkerProcess), oneOf("kind", "The kind of profile.", true, "cpu", "mutex", "heap", "goroutine"),
			required("for", "How long the CPU or the locks are sampled, at most 1m.", "10s"),
		}, Response: api.Profile{},
		answer: h.profile,
	}}
}

// TokenSource lets machines join the cluster.
type TokenSource interface {
	// CreateJoinToken makes a token with which a machine joins through this node.
	CreateJoinToken(ctx context.Context, r api.JoinTokenRequest) (api.JoinToken, error)
}

var errToken = RingLacks("cluster token", "run 'bellwether pn token'")

func tokenRoutes(src TokenSource) []Route {
	return []Route{{
		ID: "createJoinToken", Method: "POST", Path: api.PathJoinToken, Role: api.Administrator,
		Summary:     "Create a token with which a machine joins the cluster",
		Description: "Only a node with the CA key, such as a voter, makes tokens. The token is a secret.",
		Request:     api.JoinTokenRequest{}, Example: `{"node":"n4","role":"worker"}`, Response: api.JoinToken{},
		answer: received(func(r *http.Request, q api.JoinTokenRequest) (any, error) {
			return src.CreateJoinToken(r.Context(), q)
		}),
	}}
}

// ReloadSource has the configuration file of a node.
type ReloadSource interface {
	// Reload reads the configuration again and applies what can be applied.
	Reload(ctx context.Context) (api.Reload, error)
}

var errReload = RingLacks("reload", "restart the PN after a change of its pn.json")

func reloadRoutes(src ReloadSource) []Route {
	return []Route{{
		ID: "reload", Method: "POST", Path: api.PathReload, Role: api.Administrator,
		Summary: "Reload the configuration file of this node", Response: api.Reload{},
		answer: func(r *http.Request) (any, error) { return src.Reload(r.Context()) },
	}}
}

// UpgradeSource has the lease of rolling upgrades.
type UpgradeSource interface {
	// Upgrade takes, prolongs or ends the lease of upgrades.
	Upgrade(ctx context.Context, u api.Upgrade) error
}

var errUpgrade = RingLacks("coordinated upgrade", "upgrade and restart one PN at a time")

func upgradeRoutes(src UpgradeSource) []Route {
	return []Route{{
		ID: "upgrade", Method: "POST", Path: api.PathUpgrade, Role: api.Administrator,
		Summary:     "Take, renew or release the lease of a rolling upgrade",
		Description: "For bellwether cluster upgrade. A lease that another client holds is a conflict.",
		Request:     api.Upgrade{}, Example: `{"id":"c0ffee"}`, Response: api.Upgrade{},
		answer: received(func(r *http.Request, u api.Upgrade) (any, error) { return u, src.Upgrade(r.Context(), u) }),
	}}
}
