package api

import (
	"fmt"
	"time"
)

// PlanRequest names a change of how the cluster works.
type PlanRequest struct {
	// Kind is one of the kinds of plans, such as "worker failover".
	Kind   string `json:"kind"`
	Target string `json:"target"`       // worker, node or controller
	To     string `json:"to,omitempty"` // node: where a lead or an address goes; empty: the cluster chooses
	// Of a worker to add.
	WorkerKind string `json:"worker_kind,omitempty"`
	Node       string `json:"node,omitempty"`
	// Off ends what the kind begins.
	Off bool `json:"off,omitempty"`
	// Force goes on where users or calls may be lost.
	Force bool `json:"force,omitempty"`
}

// The kinds of plans.
const (
	WorkerFailover     = "worker failover"     // what a worker serves goes to the standbys
	WorkerGiveback     = "worker giveback"     // its own group comes back to a worker
	WorkerDrain        = "worker drain"        // off everything, no new users, nothing taken over
	WorkerResume       = "worker resume"       // ends drained and paused
	WorkerPause        = "worker pause"        // nothing is decided by itself about it
	WorkerAdd          = "worker add"          //
	WorkerRemove       = "worker remove"       //
	WorkerServeAlone   = "worker serve-alone"  // the answering node's worker, or without a target each of them, goes on without controllers and standby; with Off it ends that
	NodeFailover       = "node failover"       // what a node serves goes to the standbys, and its service addresses to another node
	NodeGiveback       = "node giveback"       // its groups and service addresses come back to a node
	NodeDrain          = "node drain"          // workers, lead and service addresses off a node
	NodeResume         = "node resume"         // the end of that
	NodeRemove         = "node remove"         // drain a node, remove it once it is unused, and revoke its certificate
	NodeReplace        = "node replace"        // revoke a node's certificate, so that another machine can take its name
	ControllerRemove   = "controller remove"   // a controller that is gone for good counts no more
	ControllerTransfer = "controller transfer" // the lead goes to another controller
	ClusterTakeover    = "cluster takeover"    // the answering node of two gets the vote, all groups and all addresses; the target, if any, is the other
	Recover            = "recover"             // the way back into service that fits the present state; see Recovery
)

// PlanKinds lists every kind.
var PlanKinds = []string{
	WorkerFailover, WorkerGiveback, WorkerDrain, WorkerResume, WorkerPause, WorkerAdd, WorkerRemove, WorkerServeAlone,
	NodeFailover, NodeGiveback, NodeDrain, NodeResume, NodeRemove, NodeReplace, ControllerRemove, ControllerTransfer, ClusterTakeover,
	Recover,
}

// Plan says what a change would do, before anything is done.
type Plan struct {
	Request  PlanRequest `json:"request"`
	Revision uint64      `json:"revision"` // index of the cluster state that it was made from
	// Basis is what the plan depends on. If any of it has changed the plan is
	// stale and refused; other changes of the cluster do not matter.
	Basis    map[string]string `json:"basis"`
	Steps    []PlanStep        `json:"steps"` // empty: there is nothing to do
	Effects  Effects           `json:"effects"`
	Warnings []string          `json:"warnings"`
	// Removal is set in a NodeRemove plan while the node is a member.
	Removal *Removal `json:"removal,omitempty"`
	// Recovery is set in a Recover plan.
	Recovery *Recovery `json:"recovery,omitempty"`
}

// Removal is the progress of a node's removal. Once it has begun, the leader completes it.
type Removal struct {
	Begun   bool     `json:"begun"`
	Waiting []string `json:"waiting"` // what must happen before the node is removed
}

// PlanStep is one thing that a plan does, in words.
type PlanStep struct {
	Text string `json:"text"`
	Move *Move  `json:"move,omitempty"` // nil: the step moves nothing
}

// Move is a step that moves something, in fields that fit a table.
type Move struct {
	What string `json:"what"`           // the group's own worker, a service address, or "leader"
	Kind string `json:"kind,omitempty"` // of the group; empty: What is no group
	// From and To are workers for a group, else nodes. From is empty if the group is
	// not served, and To if the cluster chooses.
	From  string `json:"from"`
	To    string `json:"to"`
	Users int    `json:"users,omitempty"`
	Calls int    `json:"calls,omitempty"`
}

// Effects are what a plan does to users and calls.
type Effects struct {
	Users     int      `json:"users_moved"`     // whose registration another worker process serves afterwards
	Calls     int      `json:"calls_moved"`     // up or ringing, likewise
	Exposed   int      `json:"users_exposed"`   // who may have to register again
	Lost      int      `json:"calls_lost"`      // that may end
	Addresses []string `json:"addresses_moved"` // nodes whose service addresses move
	Quorum    Quorum   `json:"quorum_after"`
	// Reconnect counts the phones on TCP, TLS and WebSocket whose connections are reset.
	Reconnect int `json:"phones_to_reconnect,omitempty"`
	// Data names the call records, mailboxes and voice messages that may be lost.
	Data []string `json:"data_lost,omitempty"`
}

// Quorum says how many controllers there are, and how many of them must be there.
type Quorum struct {
	Controllers int `json:"controllers"`
	Up          int `json:"up"`
	Needed      int `json:"needed"`
}

// Outcome is what became of a plan, or of a step.
type Outcome string

// The outcomes.
const (
	Done       Outcome = "done"
	RolledBack Outcome = "rolled back" // nothing has changed
	Stopped    Outcome = "stopped"     // some steps were done and stay so, the others were not; the steps say which
	Unknown    Outcome = "unknown"     // whether it took effect could not be seen
	NotTried   Outcome = "not tried"   // a step before it was not done
)

// What a step is while it has no outcome yet.
const (
	Requested Outcome = "requested"
	Draining  Outcome = "draining"  // the server of a group gives it up, and its standby takes in what is missing
	Switching Outcome = "switching" // nobody serves the group until its new server has it
)

// PlanResult says what became of a plan.
type PlanResult struct {
	Plan   Plan         `json:"plan"`
	Result Outcome      `json:"result"`
	Steps  []StepResult `json:"steps"`
	// OutageMS is the longest time, in ms, in which a group was served by
	// nobody, from the request to give it up until its new server had it.
	OutageMS float64 `json:"outage_ms"`
	// Reconnects is set if the plan is done, and phones had to reconnect.
	Reconnects *Reconnects `json:"reconnects,omitempty"`
	// Handover is the sum of those of the steps.
	Handover *Handover `json:"handover,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// Handover counts what the old server of a group had when it let the group go, and
// how much of that its new server found. What expired in between is not found.
// A call counts at both of its S-CSCFs.
type Handover struct {
	Registrations     int `json:"registrations"`
	RegistrationsKept int `json:"registrations_kept"`
	Calls             int `json:"calls"` // up or ringing
	CallsKept         int `json:"calls_kept"`
}

// Add returns the sum of two, either of which may be nil.
func (h *Handover) Add(o *Handover) *Handover {
	switch {
	case h == nil:
		return o
	case o == nil:
		return h
	}
	return &Handover{h.Registrations + o.Registrations, h.RegistrationsKept + o.RegistrationsKept, h.Calls + o.Calls, h.CallsKept + o.CallsKept}
}

// Whole reports whether everything was found.
func (h Handover) Whole() bool {
	return h.RegistrationsKept == h.Registrations && h.CallsKept == h.Calls
}

// HandoverCounts tells the operator why the figures of a Handover differ from those of Effects.
const HandoverCounts = "counted per moved group; P-CSCFs hold no call legs"

// String is "50 of 50 registrations and 15 of 15 call legs", or without calls if there
// were none.
func (h Handover) String() string {
	text := fmt.Sprintf("%d of %d registrations", h.RegistrationsKept, h.Registrations)
	if h.Calls > 0 {
		text += fmt.Sprintf(" and %d of %d call legs", h.CallsKept, h.Calls)
	}
	return text
}

// StepResult says what became of a step.
type StepResult struct {
	Text     string  `json:"text"`
	Result   Outcome `json:"result"`
	OutageMS float64 `json:"outage_ms,omitempty"`
	// Handover is of a step that switched a group whose old server could be asked.
	Handover *Handover `json:"handover,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// PlanProgress says what has just become of a step of a plan that is carried
// out. Each step is requested first, a switch of a group then drains and
// switches, and each ends with its outcome. A step that was done may be rolled
// back later, when another one fails. Steps that are not tried are not told of.
type PlanProgress struct {
	Step     int     `json:"step"` // from 1
	Text     string  `json:"text"` // of the step
	State    Outcome `json:"state"`
	OutageMS float64 `json:"outage_ms,omitempty"` // as measured, where a group was switched
	Error    string  `json:"error,omitempty"`
}

// PlanLine is a line of the answer to a PlanRun. One of its fields is set: the
// last line has the result, or says why nobody knows of one.
type PlanLine struct {
	Progress *PlanProgress `json:"progress,omitempty"`
	Result   *PlanResult   `json:"result,omitempty"`
	Failed   *Error        `json:"failed,omitempty"`
}

// PlanRun asks to carry out a plan that was shown.
type PlanRun struct {
	Request PlanRequest       `json:"request"`
	Basis   map[string]string `json:"basis"` // of the plan as it was shown
	// Off are the nodes that the operator has named to confirm a recovery. It must have all of Recovery.Off.
	Off []string `json:"off,omitempty"`
}

// AuditLog is what was done to the cluster, the oldest first.
type AuditLog struct {
	Entries []AuditEntry `json:"entries"`
	// Fault says where the chain of hashes of these entries is broken; empty: it is whole.
	Fault string `json:"fault,omitempty"`
}

// AuditEntry is one line of the audit log.
type AuditEntry struct {
	Seq    uint64    `json:"seq"`
	At     time.Time `json:"at"`
	Who    string    `json:"who"` // USER@NODE, or "cluster" where nobody asked
	What   string    `json:"what"`
	Target string    `json:"target,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Detail string    `json:"detail,omitempty"`
	Result string    `json:"result,omitempty"`
	Hash   string    `json:"hash"`
}

// Setting is a value that holds for the whole cluster.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`   // in force
	Default bool   `json:"default"` // nobody has set it
	Text    string `json:"text"`    // what it is for
	// What it may be: one of Words or, where High is set, a number from Low to High.
	Words []string `json:"words,omitempty"`
	Low   int      `json:"low,omitempty"`
	High  int      `json:"high,omitempty"`
	// Notes are in the reply to a change: what follows from the new value.
	Notes []string `json:"notes,omitempty"`
	// Otherwise is the value while nobody has set it.
	Otherwise string `json:"otherwise,omitempty"`
	// ConfirmWithin is for a change: in how many seconds, MinConfirm to MaxConfirm,
	// it goes back unless it is confirmed. 0: it stays.
	ConfirmWithin int `json:"confirm_within,omitempty"`
	// Was is for a change: the value that it is made of, see ChangeSetting. nil: whatever
	// it was.
	Was *string `json:"was,omitempty"`
	// Trial says so while the value waits to be confirmed.
	Trial *Trial `json:"trial,omitempty"`
}

// Limits of Setting.ConfirmWithin, in seconds.
const (
	MinConfirm = 5
	MaxConfirm = 3600
)

// Trial is what becomes of a setting that nobody confirms.
type Trial struct {
	Old   string    `json:"old"`   // the value that it goes back to
	Until time.Time `json:"until"` // by the leader's clock
	By    string    `json:"by"`    // who set it, USER@NODE
}

// BackupRequest asks the node to write a backup.
type BackupRequest struct {
	File string `json:"file"` // absolute path on the node's machine, which must not exist; empty: in backups of its data directory
}

// Backup is one that was written.
type Backup struct {
	File        string    `json:"file"`
	Key         string    `json:"key_file"` // without which it cannot be read
	Made        time.Time `json:"made"`
	Cluster     string    `json:"cluster"`
	Index       uint64    `json:"index"` // of the cluster state
	Nodes       int       `json:"nodes"`
	Workers     int       `json:"workers"`
	Subscribers int       `json:"subscribers"`
	Bytes       int64     `json:"bytes"`
	SHA256      string    `json:"sha256"` // of the cluster state in it

	Contents *BackupContents `json:"contents,omitempty"` // nil from a node that writes format 2
}
