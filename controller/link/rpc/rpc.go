// Package rpc says what a worker process and a front process tell each
// other over a link beside SIP: the method names and the payloads, in CBOR.
//
// A worker process connects to every front process of the cluster. It says
// hello, names the groups that it serves now, proposes state commands, asks for
// soft reservations, reports its load and the flows of its phones. The front
// feeds it the cluster state, the load of all I-CSCFs, and asks it about users
// and calls for the admin API. What the worker processes of a pair tell each
// other passes through fronts: every front is a path between any two of them.
//
// There are two links between them. SIP, and what belongs to it, has one; a flood
// fills it, and its reader may wait for room. Leases, the cluster state, pairs and
// the giving up of groups have the other one, the control link, where nothing waits
// behind a message of a phone. A process that has only one says all on it.
//
// The package holds no connection and no state. Payloads are forward
// compatible: an unknown field is skipped, a missing one is its zero value.
package rpc

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/fitness"
	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/diameter"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/report/storage"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/sipmsg"
)

// ALPN is the protocol name of links between nodes.
const ALPN = "bw-link/1"

// SocketName is the link socket of a front process in its run directory.
const SocketName = "link.sock"

// Methods of calls and notifications. The comment names payload and answer.
const (
	Hello   = "hello"   // worker to front, notification: HelloMsg
	Groups  = "groups"  // worker to front, notification: GroupsMsg
	Bind    = "bind"    // worker to front, notification: BindMsg
	Load    = "load"    // worker to front, notification: LoadMsg
	Follow  = "follow"  // worker to front, notification: FollowMsg
	Propose = "propose" // worker to front, call: encoded state.Command, state.Result
	Reserve = "reserve" // worker to front, call: ReserveMsg, ReserveReply
	Renew   = "renew"   // worker to front, call: RenewMsg, RenewReply
	Ping    = "ping"    // worker to its own front, call: nothing, nothing

	ProposeBatch = "propose-batch" // worker to front, call: state.EncodeBatch, []state.Result
	Reserved     = "reserved"      // front to worker, notification: ReservedMsg

	// worker to front, which passes it to who serves the group, call: ContactsMsg, the answer of its role's Contacts
	Contacts = "contacts"

	StateUpdate = "state" // front to worker, notification: UpdateMsg
	Loads       = "loads" // front to worker, notification: LoadsMsg
	FlowGone    = "gone"  // front to worker, notification: FlowGoneMsg

	User  = "user"  // front to worker, call: UserMsg, UserReply
	Calls = "calls" // front to worker, call: CallsMsg or empty, CallsReply
	Trace = "trace" // front to worker, call: trace.Query, TraceReply
	Await = "await" // front to worker, call: AwaitMsg, empty answer when the index is there
	Yield = "yield" // front to worker, call: YieldMsg, YieldReply
	Alone = "alone" // own front to worker, notification or call: AloneMsg, empty answer
	Ways  = "ways"  // own front to worker, notification: WaysMsg

	Failures = "failures" // front to worker, call: failure.Query, failure.Page

	Profile = "profile" // own front to worker, call: ProfileMsg, a profile as pprof has it

	Overload = "overload" // worker to front, notification: OverloadMsg

	Pair   = "pair"   // worker to front and front to worker, notification: PairMsg
	Lease  = "lease"  // worker to its own front, notification: LeaseMsg
	PassOn = "passon" // worker to front, notification: PassOnMsg

	Bans  = "bans"  // front to front, call: empty, BansReply
	Unban = "unban" // front to front, call: UnbanMsg, UnbanReply

	CallSetups = "call-setups" // front to front, call: the name of a node, the number of call setups at its service addresses

	Alarms = "alarms" // front to front, notification: AlarmsMsg

	ChildExit = "child-exit" // supervisor to front, call: ChildExitMsg, empty answer; front to front, notification
	Leave     = "leave"      // supervisor to front, call: both empty; the node is about to stop, and the answer says that it may
)

// MaxTrace bounds the messages in a TraceReply, in bytes: several answers together
// have to fit into one of the admin API, where each byte may take six.
const MaxTrace = 6 << 20

// MaxCalls bounds the calls that one worker process lists in a CallsReply.
const MaxCalls = 20_000

// HelloMsg is the first thing that a worker process says on a link. The front
// process of another node says it too, to show that its node is there.
type HelloMsg struct {
	Node    string `cbor:"1,keyasint"`
	Version string `cbor:"2,keyasint"`
	PID     int    `cbor:"3,keyasint"`
	Front   bool   `cbor:"4,keyasint"` // a front, not a worker process

	// Instance is a random number of the worker process, never 0: one that is
	// started again is another holder of leases. 0: of a version without leases.
	Instance uint64 `cbor:"5,keyasint,omitempty"`

	Control bool `cbor:"6,keyasint,omitempty"` // this is the process's control link, beside another one
}

// RenewMsg asks for the lease without which a worker process serves nothing.
// The front that gets it answers itself if it leads the controllers, else it
// passes the question to the front that does.
type RenewMsg struct {
	Node     string           `cbor:"1,keyasint"`           // as its certificate says
	Instance uint64           `cbor:"2,keyasint"`           // of HelloMsg
	Index    uint64           `cbor:"3,keyasint"`           // of the copy of the cluster state that it acts on
	Heard    map[string]int64 `cbor:"4,keyasint,omitempty"` // partner's node to the age in ms of its last heartbeat
	AgeMS    int64            `cbor:"5,keyasint,omitempty"` // of the process
	// FrontStill says that the front of its node has not answered it for half a second,
	// has exited, or is still starting.
	FrontStill bool `cbor:"6,keyasint,omitempty"`
	// Fitness is what the sender has measured of its node.
	Fitness fitness.Report `cbor:"7,keyasint,omitzero"`
}

// Starting is the answer to Ping of a front that holds no address yet.
const Starting = "starting"

// RenewReply grants the lease, or not.
type RenewReply struct {
	Granted bool   `cbor:"1,keyasint"`
	ValidMS int64  `cbor:"2,keyasint"` // from the moment at which the question was asked, on the holder's clock
	Index   uint64 `cbor:"3,keyasint"` // the grant counts for a copy of the cluster state that holds this index
	// Noted says that the process's own front knows of this lease, and needs no LeaseMsg.
	Noted bool `cbor:"4,keyasint,omitempty"`
}

// PairMsg is a message of the store of one worker process to that of another
// one. A worker process writes To, the node; the front that relays it writes
// From, the node as the sender's certificate says. It may be lost, doubled and
// overtaken.
type PairMsg struct {
	To   string `cbor:"1,keyasint,omitempty"`
	From string `cbor:"2,keyasint,omitempty"`
	Data []byte `cbor:"3,keyasint"`

	Via     []string    `cbor:"4,keyasint,omitempty"` // nodes of the fronts by which the sender hears the receiver
	Promise *PromiseMsg `cbor:"5,keyasint,omitempty"` // beside Data, or instead
	Idle    bool        `cbor:"6,keyasint,omitempty"` // the sender is idle: see pair.Pace
}

// PromiseMsg asks a partner, while no controller grants a lease, to promise not
// to serve groups for a while; Given: it does, in answer.
type PromiseMsg struct {
	Asked  int64             `cbor:"1,keyasint"` // when, on the asking side's clock; the answer repeats it
	Groups map[uint32]uint64 `cbor:"2,keyasint"` // group to its epoch
	Given  bool              `cbor:"3,keyasint,omitempty"`

	Instance uint64 `cbor:"4,keyasint"` // of the asking process; the answer repeats it
}

// WaysMsg says which nodes are reached by way of another one, and by which.
type WaysMsg struct {
	Ways   map[string]string `cbor:"1,keyasint"`
	Silent []string          `cbor:"2,keyasint,omitempty"` // nodes that answer by no way

	Refused map[string]string `cbor:"3,keyasint,omitempty"` // nodes that the front refuses, with the reasons
}

// OverloadMsg says what a worker process refuses for the moment.
type OverloadMsg struct {
	Classes eventrouter.Classes `cbor:"classes"`
	Loss    int                 `cbor:"loss"` // per cent that peers are to send less
}

// LeaseMsg tells how long the worker process may serve on.
type LeaseMsg struct {
	ForMS int64 `cbor:"1,keyasint"` // from now on
	// Extended: the controllers grant nothing, by whatever front; the word is a
	// partner's. Else a majority of them works.
	Extended bool `cbor:"2,keyasint,omitempty"`
}

// AloneMsg is an operator's word that workers may serve on for a lease from now,
// though no controller grants one and no standby gives its promise. The front
// says it again and again.
type AloneMsg struct {
	Workers []string `cbor:"1,keyasint"`
}

// PassOnMsg is a message that a worker process has for a group that it no
// longer serves: the front gives it to whoever does, as if it had come in now.
type PassOnMsg struct {
	SIP link.SIP `cbor:"1,keyasint"`
}

// YieldMsg asks the worker process to let go of a group in an epoch: it stops
// serving, holds what arrives, and makes its standby hold every record.
type YieldMsg struct {
	Group uint32 `cbor:"1,keyasint"`
	Epoch uint64 `cbor:"2,keyasint"`
}

// YieldReply says that the standby holds everything. If no takeover is
// committed within a second, the worker proposes to go on itself.
type YieldReply struct {
	Held Held `cbor:"1,keyasint"` // of the group, by now
	// Process is the instance of the worker process, which holds every record, too.
	Process uint64 `cbor:"3,keyasint"`
}

// Held counts what the server of a group has.
type Held struct {
	Users int `cbor:"1,keyasint,omitempty"` // registered
	Calls int `cbor:"2,keyasint,omitempty"` // up or ringing
}

// GroupsMsg names the groups that the worker process serves now; it replaces
// what was said before on the same link.
type GroupsMsg struct {
	Groups []uint32        `cbor:"1,keyasint"`
	Found  map[uint32]Held `cbor:"2,keyasint,omitempty"` // what each group had when it was taken up
}

// FollowMsg asks the front to feed the cluster state from a position on, in
// place of what it fed before on the same link; where the front does not know
// that any more it begins with a snapshot. Feed is the number of the feed,
// different for each one that a worker process asks for; 0 ends feeding.
type FollowMsg struct {
	Feed uint64         `cbor:"1,keyasint"`
	At   state.Position `cbor:"2,keyasint"`
}

// UpdateMsg is the next step of a feed.
type UpdateMsg struct {
	Feed   uint64       `cbor:"1,keyasint"`
	Update state.Update `cbor:"2,keyasint"`
}

// BindMsg tells the front that a flow of its own belongs to a group until a
// time (Unix milliseconds); 0 forgets the flow.
type BindMsg struct {
	Flow  sipmsg.Flow `cbor:"1,keyasint"`
	Group uint32      `cbor:"2,keyasint"`
	Until int64       `cbor:"3,keyasint"`
	Sent  int64       `cbor:"4,keyasint,omitempty"` // see OwnClock
}

// GroupLoad is the load of one group's worker.
type GroupLoad struct {
	Group    uint32  `cbor:"1,keyasint"`
	Load     float64 `cbor:"2,keyasint"` // requests in flight plus CPU, the figure of min-load
	Users    int     `cbor:"3,keyasint"` // registered users that the worker holds
	Calls    int     `cbor:"4,keyasint"` // calls up or ringing
	InFlight int     `cbor:"5,keyasint"` // server transactions without a final response
	Messages uint64  `cbor:"6,keyasint"` // SIP messages received since the start

	Lost    int           `cbor:"7,keyasint,omitempty"` // users who were assigned without a registration in the store, since the start
	LostAgo time.Duration `cbor:"8,keyasint,omitempty"` // how long ago the last of them was found

	Begun int `cbor:"10,keyasint,omitempty"` // of Calls: those whose caller is a user of the group

	Rejected uint64 `cbor:"9,keyasint,omitempty"` // of an S-CSCF: REGISTERs whose credentials were wrong, since the start

	// Silent: it may serve nobody just now. Neither a majority of the controllers lets
	// it, nor its standby, nor an operator.
	Silent bool `cbor:"11,keyasint,omitempty"`

	// Since the engine of the group began, as Messages.
	Started    uint64 `cbor:"12,keyasint,omitempty"` // of an S-CSCF: calls that its users began
	Registered uint64 `cbor:"13,keyasint,omitempty"` // of an S-CSCF: REGISTERs that were accepted
	Failed     uint64 `cbor:"14,keyasint,omitempty"` // requests answered 408 or 5xx; of a P-CSCF, those of phones

	Counters map[string]uint64 `cbor:"15,keyasint,omitempty"` // the role's events, by name

	ServersDown map[string]string `cbor:"16,keyasint,omitempty"` // of an S-CSCF: causes, by application server
	NoMediaPort bool              `cbor:"20,keyasint,omitempty"` // of a P-CSCF: see role.Stats

	Storage      *storage.Usage `cbor:"25,keyasint,omitempty"` // of the group that has the mailboxes
	MediaRefused bool           `cbor:"26,keyasint,omitempty"` // of a voicemail group: see role.Stats
}

// Defect is the cause, in LoadMsg.Dropped, of what a defect of the program broke.
const Defect = "defect"

// LoadMsg is sent every second by each worker process to each front. Version 0.3.0 also sends the keys 3, 31 and 32.
type LoadMsg struct {
	Groups []GroupLoad `cbor:"1,keyasint"`
	CPU    float64     `cbor:"2,keyasint"` // cores in use by the process over the last second

	Dropped   map[string]uint64 `cbor:"4,keyasint"` // messages dropped by the process since its start, by cause
	Executors int               `cbor:"5,keyasint"` // of the event router, now
	Queued    int               `cbor:"6,keyasint"` // events that wait in it
	Delay     time.Duration     `cbor:"7,keyasint"` // how long they do

	Refused map[string]string `cbor:"8,keyasint"` // workers of this node that the cluster does not take, by id, and why

	Pairs  []PairLoad `cbor:"9,keyasint,omitempty"`  // the groups that it serves or stands by for
	Leased bool       `cbor:"10,keyasint,omitempty"` // it holds a lease

	StoreLoss *StoreLoss     `cbor:"30,keyasint,omitempty"`
	Fitness   fitness.Report `cbor:"33,keyasint,omitzero"`

	AMR         bool                                `cbor:"57,keyasint,omitempty"` // the node has the AMR program
	AMRFailures struct{ Start, Crash, Hang uint64 } `cbor:"58,keyasint,omitzero"`  // see amr.Failures

	CDRError string `cbor:"11,keyasint,omitempty"` // why call records cannot be written; empty while they can
	CDRLost  uint64 `cbor:"12,keyasint,omitempty"` // call records lost for want of room, since the start

	Memory uint64 `cbor:"13,keyasint,omitempty"` // bytes that the process has from the system, see Memory

	Occupancy  float64           `cbor:"14,keyasint,omitempty"` // events that an executor could begin with now, as a part of what makes them full
	CallerRuns uint64            `cbor:"15,keyasint,omitempty"` // events that whoever handed them in had to run, since the start
	Shed       map[string]uint64 `cbor:"16,keyasint,omitempty"` // messages that the event router refused since the start, by class

	Uptime time.Duration `cbor:"17,keyasint,omitempty"` // of the process, on its monotonic clock
	Setups Histogram     `cbor:"18,keyasint,omitzero"`  // call setup times at its P-CSCFs, since the start
	// Responses counts the final responses of its P-CSCFs to phones since the start, by class: 2xx to 6xx.
	Responses [5]uint64 `cbor:"19,keyasint,omitzero"`

	Diameter *diameter.Status `cbor:"20,keyasint,omitempty"` // nil: the process has no Diameter node

	Peers []string `cbor:"21,keyasint,omitempty"` // nodes to which it sent SIP since the last report
}

// PairLoad is how one side of a pair keeps a group.
type PairLoad struct {
	Group   uint32        `cbor:"1,keyasint"`
	Standby bool          `cbor:"2,keyasint,omitempty"` // it stands by for the group, else it serves it
	Peer    string        `cbor:"3,keyasint,omitempty"` // node of the other side; "": there is none
	State   string        `cbor:"4,keyasint"`           // "synced", "resync", "out" or "alone"
	Seq     uint64        `cbor:"5,keyasint,omitempty"` // of the newest record
	Acked   uint64        `cbor:"6,keyasint,omitempty"` // up to which the standby holds them
	Heard   time.Duration `cbor:"7,keyasint,omitempty"` // since the last heartbeat of the peer
	Since   time.Time     `cbor:"8,keyasint,omitempty"` // of State
	// Progress of a resync, 0 to 1.
	Progress float64 `cbor:"9,keyasint,omitempty"`
}

// LoadsMsg is sent every second by each front to each worker process.
type LoadsMsg struct {
	Loads  map[uint32]float64 `cbor:"1,keyasint"` // of the I-CSCFs whose worker processes are linked to the front
	Leader bool               `cbor:"2,keyasint"` // the front knows who leads the controllers
}

// FlowGoneMsg tells that nothing can be sent over a flow of the front any more:
// its connection ended, or none could be opened. It goes to the process that
// serves the group the flow was bound to, and to the one that sent a request
// over it in vain; Flow is as that process gave it.
type FlowGoneMsg struct {
	Flow sipmsg.Flow `cbor:"1,keyasint"`
	// Stale: the cluster has lost the connection, and expects its peer to reconnect.
	Stale bool `cbor:"2,keyasint,omitempty"`
}

// ReserveMsg asks for a soft reservation of a worker of a kind for a user.
type ReserveMsg struct {
	Kind string `cbor:"1,keyasint"`
	User string `cbor:"2,keyasint"`
}

// ReservedMsg precedes a REGISTER, and names the S-CSCF that is reserved for its subscriber.
type ReservedMsg struct {
	IMPI  string `cbor:"1,keyasint"`
	Group uint32 `cbor:"2,keyasint"`
}

// ContactsMsg asks the P- or S-CSCF of a group for the contacts of a user who moves
// between groups.
type ContactsMsg struct {
	Group uint32 `cbor:"1,keyasint"`
	Key   string `cbor:"2,keyasint"` // at an S-CSCF the IMPI, at a P-CSCF that of a binding
}

// ReserveReply names the reserved group, or why the state gives none. As with
// a refused command, that is an answer: it would be the same at any front.
type ReserveReply struct {
	Group uint32       `cbor:"1,keyasint"`
	Err   *state.Error `cbor:"2,keyasint"`
}

// UserMsg asks what a worker process knows of a user.
type UserMsg struct {
	AOR  string `cbor:"1,keyasint"` // canonical public identity
	IMPI string `cbor:"2,keyasint"`
}

// Binding is a contact of a user at one worker.
type Binding struct {
	Worker       string    `cbor:"1,keyasint"`
	Kind         string    `cbor:"2,keyasint"`
	Contact      string    `cbor:"3,keyasint"`
	Path         []string  `cbor:"4,keyasint"`
	ServiceRoute []string  `cbor:"5,keyasint"`
	Flow         string    `cbor:"6,keyasint"` // at a P-CSCF: where the phone is reached
	Expires      time.Time `cbor:"7,keyasint"`
	Q            float64   `cbor:"8,keyasint"` // at an S-CSCF: RFC 3261 §20.10
}

// UserReply lists the contacts that a worker process holds for a user.
type UserReply struct {
	Served
	Bindings []Binding `cbor:"1,keyasint"`
	Refused  Refusal   `cbor:"2,keyasint"`
}

// Refusal is the last time that a phone of a user was refused; Why is empty if
// none was, or one was let in since: then At may be the time of that.
type Refusal struct {
	At  time.Time `cbor:"1,keyasint"`
	Why string    `cbor:"2,keyasint"`
}

// Call is one call as an S-CSCF sees it.
type Call struct {
	CallID  string    `cbor:"1,keyasint"`
	From    string    `cbor:"2,keyasint"`
	To      string    `cbor:"3,keyasint"`
	State   string    `cbor:"4,keyasint"`
	Worker  string    `cbor:"5,keyasint"`
	Started time.Time `cbor:"6,keyasint"`
	Role    string    `cbor:"7,keyasint"` // "orig" or "term": the half that this worker serves
	PCSCF   uint32    `cbor:"8,keyasint"` // group of that half's phone; 0: not known
	Group   uint32    `cbor:"9,keyasint"` // of the user of that half

	// As in cdr.Record.
	ICID       string `cbor:"10,keyasint,omitempty"`
	Callee     string `cbor:"11,keyasint,omitempty"`
	AnsweredBy string `cbor:"12,keyasint,omitempty"`
}

// TraceReply are the SIP messages that a worker process still holds of a call or a
// user, the newest of them. trace.Merge puts those of all processes into order.
type TraceReply struct {
	Node     string          `cbor:"1,keyasint"`
	Messages []trace.Message `cbor:"2,keyasint"`
	More     bool            `cbor:"3,keyasint"` // older ones were left out
}

// AwaitMsg asks to wait for a state index. The answer also tells that all
// notifications before the question were taken.
type AwaitMsg struct {
	Index uint64 `cbor:"1,keyasint"`
}

// ProfileMsg asks for a profile, see package profile.
type ProfileMsg struct {
	Kind string        `cbor:"1,keyasint"`
	For  time.Duration `cbor:"2,keyasint"`
}

// ChildExitMsg reports that a child process of a node ended on its own.
type ChildExitMsg struct {
	Child    string    `cbor:"1,keyasint"` // "front" or "worker"
	Reason   string    `cbor:"2,keyasint"` // "signal: killed", "exit status 2"
	Restarts int       `cbor:"3,keyasint"` // since the node started
	At       time.Time `cbor:"4,keyasint"`
	PID      int       `cbor:"5,keyasint,omitempty"` // as a worker process says in its HelloMsg; 0: not known
	// Hung is the time from its last heartbeat to At, if it was ended for making no progress.
	Hung time.Duration `cbor:"6,keyasint,omitempty"`
}

// FitnessMsg is what a front has measured of its node. It is said each second.
type FitnessMsg struct {
	Report fitness.Report    `cbor:"1,keyasint,omitzero"`
	Clock  fitness.WallClock `cbor:"4,keyasint,omitzero"`
	Links  []LinkReport      `cbor:"8,keyasint,omitempty"`

	Probes []fitness.Probe    `cbor:"9,keyasint,omitempty"`  // of its own service addresses, and of other nodes'
	Ports  []fitness.Port     `cbor:"10,keyasint,omitempty"` // at which it is to be probed, beside its service addresses' UDP port
	Tries  []fitness.TrunkTry `cbor:"11,keyasint,omitempty"`

	// Of its backlog of registrations; see api.Backlog.
	Waiting  int   `cbor:"12,keyasint,omitempty"`
	WaitedMS int64 `cbor:"13,keyasint,omitempty"`
}

// LinkReport says that a front has had no answer from another in the network of a service address.
type LinkReport struct {
	Address    netip.Addr   `cbor:"1,keyasint"`           // its own
	Neighbours []netip.Addr `cbor:"2,keyasint,omitempty"` // hosts there that it has lately reached
	Answered   bool         `cbor:"3,keyasint,omitempty"` // by anybody else
}

// AlarmsMsg lists the alarms that a front shows. It is said each second, so that one
// that has just begun learns what happened before, and since when.
type AlarmsMsg struct {
	Alarms []KnownAlarm `cbor:"1,keyasint"`
	// Addresses are the alarms of the sender's own address probes, address hook and disk.
	Addresses []KnownAlarm `cbor:"2,keyasint,omitempty"`
	Fitness   *FitnessMsg  `cbor:"3,keyasint,omitempty"`
	Spans     *SpansMsg    `cbor:"4,keyasint,omitempty"`
}

// KnownAlarm is an alarm that a front shows.
type KnownAlarm struct {
	Code  string    `cbor:"1,keyasint"`
	Node  string    `cbor:"2,keyasint"` // that it is about
	Text  string    `cbor:"3,keyasint"`
	Since time.Time `cbor:"4,keyasint"`
	Last  time.Time `cbor:"5,keyasint"` // when it happened last; zero: it goes on, and each front sees that for itself
}

// AutoBan is a source that a front banned by itself.
type AutoBan struct {
	Source string    `cbor:"1,keyasint"` // as a prefix
	Since  time.Time `cbor:"2,keyasint"`
	Until  time.Time `cbor:"3,keyasint"`
	Hits   uint64    `cbor:"4,keyasint"`
	Reason string    `cbor:"5,keyasint"`
}

// BansReply says what a front banned by itself, and how often each ban of an
// operator refused something there.
type BansReply struct {
	Bans []AutoBan         `cbor:"1,keyasint"`
	Hits map[string]uint64 `cbor:"2,keyasint"` // by prefix
}

// UnbanMsg asks a front to end what it banned by itself within a prefix.
type UnbanMsg struct {
	Prefix string `cbor:"1,keyasint"`
}

// UnbanReply says how many bans ended.
type UnbanReply struct {
	Ended int `cbor:"1,keyasint"`
}

// ErrPayload means that a payload is not what its method carries.
var ErrPayload = errors.New("malformed payload")

var (
	// Times are text, because page cursors need them exact and CBOR's Unix times are floats.
	// Every release decodes both.
	enc = must(cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.EncMode())
	dec = must(cbor.DecOptions{MaxArrayElements: 1 << 20, MaxMapPairs: 1 << 16, MaxNestedLevels: 16}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // options are constants: a programming error, seen by every test
	}
	return v
}

// Encode returns the payload for v, one of the types of this package.
func Encode(v any) []byte {
	b, err := enc.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("encode %T: %v", v, err)) // the types above always encode
	}
	return b
}

// Decode reads a payload into v.
func Decode(b []byte, v any) error {
	if err := dec.Unmarshal(b, v); err != nil {
		return fmt.Errorf("decode %T: %w: %w", v, ErrPayload, err)
	}
	return nil
}
