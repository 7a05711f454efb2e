// Package admin serves the admin API: HTTP and JSON over a Source.
//
// It checks and bounds what comes in, turns results and errors into JSON and
// streams watches. It keeps no state of the cluster and decides nothing; a
// Source does. Who may connect is decided by the mode of the unix socket, or by
// what gives it connections with a [Known] other end; what each may do, by the
// role of who asks. A call for which no role is stated is not served.
// The routes of a resource that the Source lacks answer api.Unsupported.
//
// A request body over its limit, malformed JSON and unknown fields are
// refused before the Source sees anything. An error of a Source that is not
// an *api.Error is answered as internal, with its text. Who does not read for 10
// seconds is cut off, but for an export, which may go to a pager.
package admin

import (
	"context"
	"encoding/json"
	"time"

	"bellwether/controller/api"
)

// Source is what both a node and a PN serve. A resource that only a cluster has is an
// interface beside its routes, and part of Cluster. The methods of all of them may be called
// at the same time; they should return an *api.Error where one of the codes fits.
type Source interface {
	CallSource
	SubscriberSource
	api.BackupSource

	// Access is who asks: its name as the audit log has it, and its Role.
	Access(ctx context.Context) (api.Access, error)
	Status(ctx context.Context) (api.Status, error)
	Version(ctx context.Context) (api.Version, error)
	Nodes(ctx context.Context) ([]api.Node, error)

	// AskRing returns the result of a query to the ring beside the cluster.
	AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error)

	// Media returns the result of a call of api.MediaSource, to be encoded as JSON.
	Media(ctx context.Context, q api.MediaQuery) (any, error)
	// DialPlan returns the trunks, routes and callers, for one request.
	DialPlan() api.DialPlanSource
	// Numbers says which public numbers lead nowhere, for one request.
	Numbers() NumberSource
	// Configuration returns all that an operator sets, as a whole.
	Configuration() api.ConfigSource

	// Settings lists what there is to set, and Set gives one a value; an empty
	// value is the default. With a time to confirm it in, it goes back after that
	// unless a TrialSource has confirmed it. With was, Set is a Conflict where
	// another value is in force.
	Settings(ctx context.Context) ([]api.Setting, error)
	Set(ctx context.Context, name, value string, was *string, within time.Duration) (api.Setting, error)
	// Acknowledge notes that somebody knows of an alarm, or takes that back.
	Acknowledge(ctx context.Context, key string, known bool) error

	// Profile returns a profile of a process of this node.
	Profile(ctx context.Context, q api.ProfileQuery) (api.Profile, error)
	// Watch sends a status event, then one event for each change, until ctx
	// ends (then it returns nil) or send fails (then it returns that error).
	// send blocks while the watcher is slow; changes that meet in the meantime
	// are to be merged, not queued.
	Watch(ctx context.Context, send func(api.Event) error) error
}
