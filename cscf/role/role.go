// Package role is the contract between a kind of worker and the processes of a
// node. A kind's package exports a [Kind]; the worker process starts a [Role] for
// each group of that kind that it serves, and gives the role an [Env].
//
// The package names no kind and holds no list of them. The facts that the
// controllers need are a row in controller/state, and the constructors are listed
// in appliance/kinds.
//
// Invariants:
//   - A role lives for one term of service: after a failover or a restart a new
//     one is started from the group's records.
//   - The worker process fences what a role sends through a transaction layer. A
//     role with sockets of its own fences those itself, by [Env.Serving].
//
// Failure modes: a Start or a hook that returns an error is logged and called
// again; the other kinds of the process are not affected.
package role

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/diameter"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/storage"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// Kind is the code of one kind of worker.
type Kind struct {
	Name state.Kind

	// Start returns the role of a group, with the group's records loaded. It is
	// called concurrently for different groups.
	Start func(Env) (Role, error)

	// Serve, if not nil, runs the kind's own listeners until ctx ends. A worker
	// process runs it while its node has a worker of the kind, serving or standby.
	Serve func(ctx context.Context, p Process) error

	// Front, if not nil, runs until ctx ends, for example as a load balancer. Every
	// front process runs it while the cluster has a worker of the kind.
	Front func(ctx context.Context, c Cluster) error

	// Resident, if not nil, is called once by each worker process, before any Start.
	Resident func(Node) Resident

	// Diameter, if not nil, returns the Diameter peers of a worker process for its load report.
	Diameter func() *diameter.Status
}

// Process is what [Kind.Serve] sees of the worker process. Its functions are safe
// for concurrent use.
type Process struct {
	Log   *slog.Logger
	State func() *state.State
	// Propose changes the cluster state, and waits until that is committed.
	Propose func(ctx context.Context, cmd state.Command) (state.Result, error)
	// Trace keeps a message of the kind's own sockets for bellwether call trace.
	Trace func(m *trace.Message)
	// Machine is [Env.Machine].
	Machine machine.Machine
	// Query is [Env.Query].
	Query Sender
}

// Cluster is what [Kind.Front] sees of the cluster. Its methods are safe for
// concurrent use.
type Cluster interface {
	// State returns the current copy of the cluster state.
	State() *state.State
	// Load returns the load last reported for a group: requests in flight plus CPU
	// cores in use. It returns false if no connected worker serves the group.
	Load(g state.GroupID) (load float64, ok bool)
	// Query is a [Sender].
	Query(ctx context.Context, g state.GroupID, query []byte) ([]byte, error)
	// Broadcast sends a message to the kind's hooks in the other front processes. It
	// does not block, and the message may be lost.
	Broadcast(message []byte)
	// Broadcasts delivers the messages of the other front processes.
	Broadcasts() <-chan []byte
	// Log returns the logger of the process.
	Log() *slog.Logger
}

// Host is what a role needs of the worker process. All methods may be called from
// any goroutine, and none blocks. Each done is called once, on any goroutine.
type Host interface {
	// State returns the current copy of the cluster state.
	State() *state.State
	// Propose changes the cluster state.
	Propose(cmd state.Command, done func(state.Result, error))
	// Reserve chooses a group of that kind for a user who is assigned to none, and
	// holds the place for a while.
	Reserve(kind state.Kind, user string, done func(state.GroupID, error))
	// Route returns the next hop of m inside the cluster: the group that the token
	// of its top Route names, for a response that of its top Via; without a token,
	// a group of that kind by the kind's policy.
	Route(kind state.Kind, m *sipmsg.Message) (transaction.Peer, error)
	// Contacts calls [Registrar.Contacts] on the role of another group.
	Contacts(group state.GroupID, key string, done func([]byte, error))
	// After runs fn after d on any goroutine, unless stop was called before.
	After(d time.Duration, fn func()) (stop func())
	// Bind tells the front of a flow that the flow belongs to this group.
	Bind(flow sipmsg.Flow, until time.Time)
	// Unbind undoes Bind.
	Unbind(flow sipmsg.Flow)
	// Reconnected continues the requests to and from a flow on the phone's new flow;
	// see transaction.Layer.Reached.
	Reconnected(was sipmsg.Flow)
}

// ErrNotServing means that the role may not act for its group: the process has no
// lease, or the group has moved.
var ErrNotServing = errors.New("the group is not served here")

// ErrMoving is the [ErrNotServing] of a role that has only a part of its group's calls.
var ErrMoving error = DeliveryError{Err: errors.New("the proxy's calls are being moved"), MayHaveRun: true}

// Env is what the role of one group is started with.
type Env struct {
	Host
	Group  state.Group // as of the start
	Sealer *token.Sealer
	Log    *slog.Logger

	// Machine opens the role's own sockets.
	Machine machine.Machine

	// Store holds the group's records, under Group.ID, if the kind is
	// state.Replicated. Keys that begin with "pending/" are the worker process's.
	Store   ha.Store
	Doubted bool // the store may lack records of the group

	// Clock says when something outside the Store is old enough to be deleted.
	Clock *ha.SteadyClock

	// ServiceAddr returns the group's SIP entry that a remote address reaches, and
	// RouteAddr the address that routes show. The port is 0 for a kind without
	// state.SIPEntry.
	ServiceAddr, RouteAddr func(remote netip.Addr) netip.AddrPort

	// Charge writes a CDR and then calls written, on any goroutine; it does not
	// block. The CDR is skipped if wanted returns false by then. Charge is nil if the
	// node keeps no CDRs.
	Charge func(r cdr.Record, wanted func() bool, written func())

	// Missed stores missed web calls and messages beside the CDRs.
	Missed MissedLog

	// Emergency logs an emergency call and has the alarm targets told: when it begins,
	// with Status 0, and at its final response. It does not block.
	Emergency func(r cdr.Record)

	// Trace is [Process.Trace].
	Trace func(m *trace.Message)

	// Bound reports whether [Host.Bind] holds for a flow. That ends when the peer closes the
	// connection, but not while it is expected to replace one that the cluster has lost.
	Bound func(flow sipmsg.Flow) bool

	// Protect gives a set of security associations to the front that holds its address. It does
	// not block.
	Protect func(ipsec.Update)

	// Serving reports whether the role may act for its group now. It is false until
	// Start has returned. Check it before anything leaves through an own socket.
	Serving func() bool

	// Do runs fn in the shard of a Call-ID, in order with that call's other events.
	// It does not block, and it sheds nothing: the caller bounds what it has queued.
	// fn must not block. During a planned switch fn is delayed, so a record that fn
	// stores reaches the standby before the switch.
	//
	// err is ErrNotServing if Serving is false. l is nil then, and also if the role
	// is no transaction.User. fn may not run at all once the process is ending.
	Do func(callID string, fn func(l *transaction.Layer, err error))
	// Query reaches the role of a group, wherever that is served; see [Ask].
	Query Sender
}

// Role serves one group. It must be safe for concurrent use.
//
// A role that is a transaction.User gets the group's SIP messages. A role may also
// be a [Registrar], a [CallLister], a [Refuser] or a [Responder].
type Role interface {
	Stats() Stats
	// Stop ends the role's timers and goroutines. Requests in progress may still end.
	Stop()
}

// Stats is a role's part of its worker's load report.
type Stats struct {
	Users int // registered
	Calls int // in progress
	Begun int // of Calls, those that began in this group; summed over groups, each call counts once

	Rejected   uint64 // REGISTERs with wrong credentials
	Registered uint64 // REGISTERs that were accepted
	Started    uint64 // calls that began in this group

	Lost   int       // users who were assigned to the group but had no record in its store
	LostAt time.Time // when the last of them was found

	Counters map[string]uint64 // events since the role's start, by name; see [Counters]

	ServersDown map[string]string // causes, by the host and port of an application server
	NoMediaPort bool              // the media relay ran out of ports within the last minute

	MediaRefused bool           // the media server was at its limit for a call within the last 10 minutes
	Storage      *storage.Usage // of the group that has the mailboxes
}

// Registrar is a role that holds registrations.
type Registrar interface {
	// Lookup lists the bindings of an address-of-record in canonical form.
	Lookup(aor string) []Binding
	// Contacts answers [Host.Contacts] of another group of the same kind, in an
	// encoding of the kind's own.
	Contacts(key string) ([]byte, error)
}

// Binding is one registered contact (RFC 3261 §10).
type Binding struct {
	Contact      string
	Path         []string
	ServiceRoute []string
	Flow         sipmsg.Flow // zero if the role does not hold the phone's flow
	IPsec        string      // the algorithms that protect the flow, if any
	Expires      time.Time
	Q            float64
}

// Connected is a role whose peers keep connections to the fronts.
type Connected interface {
	// BusyFlows lists the flows of trunks, and of phones in a call. They are probed first after a failover.
	BusyFlows() []sipmsg.Flow
}

// CallLister is a role that lists its calls. Its kind has state.ReportsCalls.
type CallLister interface {
	Calls() []Call
}

// Call is one half of a call in progress.
type Call struct {
	CallID  string
	From    string // as in the From header
	To      string // as called
	Role    string // the half: "orig" or "term"
	State   string
	Started time.Time
	PCSCF   state.GroupID // of the phone, or of the last one that responded to a fork; 0: not known

	ICID, Callee, AnsweredBy string // as in cdr.Record
}

// StateWatcher is a role that acts on changes of the cluster state.
type StateWatcher interface {
	// StateChanged is called after [Host.State] has changed. It must not block.
	StateChanged()
}

// ClockWatcher is a role whose records expire by the wall clock.
type ClockWatcher interface {
	// ClockStepped keeps their remaining lifetimes. Messages and timers wait for it. After a step
	// back the store and the fronts keep the later times, since other nodes' clocks may be right.
	ClockStepped(ClockStep)
}

// ClockStep is how far the wall clock was set.
type ClockStep = machine.ClockStep

// Refuser is a role that remembers why it refused a subscriber's request; see
// [Refusals].
type Refuser interface {
	Refused(impi string) Refusal
}

// Refusal is the last refused request of a subscriber; zero if there is none.
// One with At and without Why stands for a successful registration. Of the
// refusals that the roles report, the one with the latest At counts.
type Refusal struct {
	At  time.Time
	Why string // for an operator
}
