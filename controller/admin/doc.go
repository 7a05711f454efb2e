// Package admin serves the admin API: HTTP and JSON over a Source.
//
// It checks and bounds what comes in, turns results and errors into JSON and
// streams watches. It keeps no state of the cluster and decides nothing; a
// Source does. Who may connect is decided by the mode of the unix socket, or by
// what gives it connections with a [Known] other end; what each may do, by the
// role of who asks. A call for which no role is stated is not served.
//
// A request body over its limit, malformed JSON and unknown fields are
// refused before the Source sees anything. An error of a Source that is not
// an *api.Error is answered as internal, with its text. Who does not read for 10
// seconds is cut off, but for an export, which may go to a pager.
package admin

import (
	"context"
	"encoding/json"
	"iter"
	"net/netip"
	"time"

	"bellwether/controller/api"
)

// Source knows and changes the cluster. Its methods may be called at the same
// time; they should return an *api.Error where one of the codes fits.
type Source interface {
	// Access is who asks: its name as the audit log has it, and its Role.
	Access(ctx context.Context) (api.Access, error)
	// Grants lists who may work with the cluster from other machines, by name.
	Grants(ctx context.Context) ([]api.Grant, error)
	// Grant stores one that has passed Check, in the place of an earlier one of
	// that name, and Revoke ends one.
	Grant(ctx context.Context, g api.Grant) error
	Revoke(ctx context.Context, name string) error
	Status(ctx context.Context) (api.Status, error)
	// History returns the samples after a time; the zero time: all.
	History(ctx context.Context, since time.Time) (api.History, error)
	// Archive returns the archive of one of api.ArchiveSpans.
	Archive(ctx context.Context, span string) (api.Archive, error)
	// Incidents lists the incidents, the newest first.
	Incidents(ctx context.Context) ([]api.Incident, error)
	Version(ctx context.Context) (api.Version, error)
	Nodes(ctx context.Context) ([]api.Node, error)
	Workers(ctx context.Context) ([]api.Worker, error)
	Worker(ctx context.Context, id string) (api.Worker, error)
	// Users returns a page of those who are registered; q.Limit is 1 to api.MaxPage,
	// here and below, and of q.After and q.Before at most one is set.
	Users(ctx context.Context, q api.UserQuery) (api.UserPage, error)
	// User returns who is registered under a public identity.
	User(ctx context.Context, identity string) (api.User, error)
	// Calls returns a page of the calls in progress.
	Calls(ctx context.Context, q api.CallQuery) (api.CallList, error)

	// Subscribers returns a page of the subscribers.
	Subscribers(ctx context.Context, q api.SubscriberQuery) (api.SubscriberPage, error)
	// Subscriber finds by IMPI or by public identity.
	Subscriber(ctx context.Context, name string) (api.Subscriber, error)
	// AddSubscriber stores s; without replace, one of the same IMPI is a Conflict, and so
	// is one who is another by now than s.Was.
	AddSubscriber(ctx context.Context, s api.NewSubscriber, replace bool) error
	RemoveSubscriber(ctx context.Context, impi string) error
	// RemoveSubscribers removes those that there are.
	RemoveSubscribers(ctx context.Context, impis []string) error
	// ImportSubscribers stores all or none; each one has passed Check and has
	// its Line, and no IMPI or identity comes twice in all.
	ImportSubscribers(ctx context.Context, all []api.NewSubscriber) (api.ImportResult, error)
	// MergeSubscribers applies all updates or none, and none in a dry run; each one
	// has passed Check and has its Line. It calls progress one call at a time, and
	// not after it has returned.
	MergeSubscribers(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error)
	// ExportSubscribers returns all, ordered by IMPI, as they are now.
	ExportSubscribers(ctx context.Context) (iter.Seq[api.Subscriber], error)

	// Bans lists what is banned and allowed.
	Bans(ctx context.Context) (api.BanList, error)
	// AddBan stores a ban that has passed Check.
	AddBan(ctx context.Context, b api.NewBan) (api.Ban, error)
	// RemoveBan ends one, given as api.ParsePrefix gives it.
	RemoveBan(ctx context.Context, p netip.Prefix) (api.Unban, error)

	// AskRing returns the result of a query to the ring beside the cluster.
	AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error)

	// WebCalls returns the web-call proxies with their calls, and the agents.
	WebCalls(ctx context.Context) (api.WebCallStatus, error)
	// CheckWebCalls is that of api.Client.
	CheckWebCalls(ctx context.Context, check api.WebCheck) ([]api.WebFinding, error)
	// EndWebCall is that of api.Client.
	EndWebCall(ctx context.Context, callID string) (api.WebCallStatus, error)
	// AgentGroups lists the agent groups, by name.
	AgentGroups(ctx context.Context) ([]api.AgentGroup, error)
	AgentGroup(ctx context.Context, name string) (api.AgentGroup, error)
	// PutAgentGroup checks and stores g; without replace, a group of the same name is a Conflict.
	PutAgentGroup(ctx context.Context, g api.AgentGroup, replace bool) error
	RemoveAgentGroup(ctx context.Context, name string) error
	// Media returns the result of a call of api.MediaSource, to be encoded as JSON.
	Media(ctx context.Context, q api.MediaQuery) (any, error)
	// FilterCriteria returns the filter criteria, for one request.
	FilterCriteria() api.IFCSource
	// DialPlan returns the trunks, routes and callers, for one request.
	DialPlan() api.DialPlanSource
	// Missed returns the missed web calls.
	Missed() api.MissedCallSource
	// SMS returns the SMS centre, for one request.
	SMS() api.SMSSource
	// HangUp is that of api.Client. The request is valid.
	HangUp(ctx context.Context, h api.HangUp) (api.HangUpResult, error)
	// Deregister is that of api.Client.
	Deregister(ctx context.Context, identity string, reregister bool) (api.Deregistration, error)
	// HSSPeers and ProbeHSS are those of api.Client.
	HSSPeers(ctx context.Context) (api.HSSPeers, error)
	ProbeHSS(ctx context.Context, identity, impi string) (api.HSSProbe, error)

	// Plan computes what a change would do, and does nothing.
	Plan(ctx context.Context, r api.PlanRequest) (api.Plan, error)
	// RunPlan carries a plan out, whether ctx ends or not; one whose basis has
	// changed is a Conflict. It calls tell as steps begin and end, one at a time,
	// and not after it has returned.
	RunPlan(ctx context.Context, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error)
	// Upgrade takes, prolongs or ends the lease of upgrades.
	Upgrade(ctx context.Context, u api.Upgrade) error
	api.BackupSource
	// Audit returns what was done since a time; the zero time: all that is kept.
	Audit(ctx context.Context, since time.Time) (api.AuditLog, error)
	// CallRecords returns calls that have ended, at most q.Limit (1 to
	// api.MaxPage), the newest first. q.After is what the page before named, or "".
	CallRecords(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error)
	// Failures returns failed or refused requests, at most q.Limit (1 to api.MaxPage).
	Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error)
	// Trace returns the messages of a call or a user, of which q names one, at most
	// q.Limit (1 to api.MaxTrace).
	Trace(ctx context.Context, q api.TraceQuery) (api.Trace, error)
	// Settings lists what there is to set, and Set gives one a value; an empty
	// value is the default. With a time to confirm it in, it goes back after that
	// unless EndTrial has confirmed it; else EndTrial takes it back at once. With
	// until it is only about the trial that ends then. With was, Set is a Conflict where
	// another value is in force.
	Settings(ctx context.Context) ([]api.Setting, error)
	Set(ctx context.Context, name, value string, was *string, within time.Duration) (api.Setting, error)
	EndTrial(ctx context.Context, name string, until time.Time, confirm bool) (api.Setting, error)
	// Acknowledge notes that somebody knows of an alarm, or takes that back.
	Acknowledge(ctx context.Context, key string, known bool) error

	// Profile returns a profile of a process of this node.
	Profile(ctx context.Context, q api.ProfileQuery) (api.Profile, error)
	// CreateJoinToken makes a token with which a machine joins through this node.
	CreateJoinToken(ctx context.Context, r api.JoinTokenRequest) (api.JoinToken, error)
	// Reload reads the configuration again and applies what can be applied.
	Reload(ctx context.Context) (api.Reload, error)
	// Watch sends a status event, then one event for each change, until ctx
	// ends (then it returns nil) or send fails (then it returns that error).
	// send blocks while the watcher is slow; changes that meet in the meantime
	// are to be merged, not queued.
	Watch(ctx context.Context, send func(api.Event) error) error
}
