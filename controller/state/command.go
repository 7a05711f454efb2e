package state

import (
	"fmt"
	"log/slog"
)

// Version is the latest version of commands and snapshots that this package knows.
//
//   - 1: everything up to bans and AKA.
//   - 2: pairs, addresses that move, modes, the audit log, acknowledged alarms.
//     Assign and min-user take them into account.
//   - 3: the cluster's schema, hashes for the short digest user name, profiles, Cx, membership, and the dial plan.
//   - 4: a trunk's client certificate and mandatory SRTP, incidents, a caller's limits, users' services, and short messages.
//   - 5: who may set a night switch, which targets are internal and whose they are, and users' names.
//   - 6: what release 0.4.0 adds; testdata/commands.txt lists the fields.
const Version = 6

// Limits on what the state accepts. They keep a mistake, or a hostile member,
// from filling every machine's memory.
const (
	MaxBatch       = 1024    // commands in a batch
	MaxCommandSize = 1 << 20 // encoded bytes of one command
	MaxBatchSize   = 4 << 20 // encoded bytes of a batch
	MaxSubscribers = 1000    // subscribers in one PutSubscribers

	maxName        = 255
	maxUser        = 512
	maxIdentities  = 64
	maxValue       = 4096
	maxSettings    = 1024
	maxNodes       = 1024
	maxWorkers     = 8192
	maxStored      = 4 << 20 // subscribers
	maxAssignments = 8 << 20
	maxBans        = 4096
	maxReason      = 200
	secretSize     = 32
)

// Command is one change of the state. Exactly one of the operations is set.
type Command struct {
	V         int    `cbor:"v"`            // 0 means the first version that knows the operation
	RequestID string `cbor:"id,omitempty"` // makes a repeated command take effect once; "" is never remembered

	Init             *Init             `cbor:"init,omitempty"`
	PutNode          *Node             `cbor:"node,omitempty"`
	PutWorker        *Worker           `cbor:"worker,omitempty"` // Group is ignored
	RemoveWorker     *RemoveWorker     `cbor:"rmworker,omitempty"`
	Assign           *Assign           `cbor:"assign,omitempty"`
	Unassign         *Unassign         `cbor:"unassign,omitempty"`
	PutSubscribers   *PutSubscribers   `cbor:"subs,omitempty"`
	RemoveSubscriber *RemoveSubscriber `cbor:"rmsub,omitempty"`
	ResyncAKA        *ResyncAKA        `cbor:"resync,omitempty"`
	Set              *Set              `cbor:"set,omitempty"`
	PutBan           *Ban              `cbor:"ban,omitempty"`
	RemoveBan        *RemoveBan        `cbor:"rmban,omitempty"`

	SetPartner  *SetPartner  `cbor:"partner,omitempty"`
	SetSynced   *SetSynced   `cbor:"synced,omitempty"`
	Takeover    *Takeover    `cbor:"takeover,omitempty"`
	Unserve     *Unserve     `cbor:"unserve,omitempty"`
	MoveAddress *MoveAddress `cbor:"address,omitempty"`
	SetMode     *SetMode     `cbor:"mode,omitempty"`
	RemoveNode  *RemoveNode  `cbor:"rmnode,omitempty"`
	PutAudit    *PutAudit    `cbor:"audit,omitempty"`
	AckAlarm    *AckAlarm    `cbor:"ack,omitempty"`

	RaiseSchema *RaiseSchema `cbor:"schema,omitempty"`
	PutProfile  *PutProfile  `cbor:"profile,omitempty"`

	PutExternal     *PutExternal     `cbor:"ext,omitempty"`
	RemoveExternal  *RemoveExternal  `cbor:"rmext,omitempty"`
	ReplaceExternal *ReplaceExternal `cbor:"newext,omitempty"`
	PutRemoteServer *RemoteServer    `cbor:"remote,omitempty"`

	PutMembership *Membership `cbor:"members,omitempty"`
	Renumber      *Renumber   `cbor:"renumber,omitempty"`

	DialPlan *DialPlanChange `cbor:"dial,omitempty"`

	PutIncident *Incident    `cbor:"incident,omitempty"`
	PutServices *PutServices `cbor:"services,omitempty"`
	SMS         *SMSChange   `cbor:"sms,omitempty"`

	Rename *Rename `cbor:"rename,omitempty"`
}

// Init gives the cluster its identity, once.
type Init struct {
	ClusterID string `cbor:"c"`
	Name      string `cbor:"n"`
	Secret    Secret `cbor:"s"` // 32 random bytes: key of the routing tokens
}

// RemoveWorker removes a worker and its group, which must have no users left, or
// with Unserved none whom anybody serves: their assignments end. A group of
// a kind that is RecordsOnly needs Unserved, and must be drained or not served.
// A worker that serves another one's group is refused.
type RemoveWorker struct {
	ID       string `cbor:"i"`
	Unserved bool   `cbor:"u,omitempty"`
	// NewHome keeps the group of a voicemail worker, as that of the worker that serves it.
	NewHome string `cbor:"h,omitempty"`
}

// Assign gives a user a group. A user who has one that is served keeps it,
// unless it is drained and Hint names another one that is not. Otherwise Hint is
// taken if it is a group of that kind that is served, else the one that min-user
// chooses.
type Assign struct {
	Kind Kind    `cbor:"k"`
	User string  `cbor:"u"` // P-CSCF: AOR; S-CSCF: IMPI
	Hint GroupID `cbor:"h,omitempty"`
}

// Unassign ends an assignment, only if it still names Group, and that is still
// in Epoch: a server that lost the group ends nothing that its successor holds.
type Unassign struct {
	Kind  Kind    `cbor:"k"`
	User  string  `cbor:"u"`
	Group GroupID `cbor:"g"`
	Epoch uint64  `cbor:"e,omitempty"` // 0: any
}

// PutSubscribers stores subscribers, all or none of them.
type PutSubscribers struct {
	Subscribers []Subscriber `cbor:"s"`
	New         bool         `cbor:"n,omitempty"` // refuse an IMPI that exists instead of replacing it
	// Restore says that a subscriber whose IMPI is free keeps its Since, and so is the Holder that it was.
	Restore bool `cbor:"r,omitempty"`
}

// RemoveSubscriber removes a subscriber and its profile, frees its identities and ends their
// assignments.
type RemoveSubscriber struct {
	IMPI string `cbor:"i"`
}

// DomainSetting is the setting that the first node with a domain makes, and that
// every other node must agree with.
const DomainSetting = "sip.domain"

// Set stores a setting; an empty value removes it.
type Set struct {
	Name  string `cbor:"n"`
	Value string `cbor:"v"`
}

// op names the operation of c; "" if not exactly one is set.
func (c *Command) op() string {
	name, n := "", 0
	for _, o := range []struct {
		name string
		set  bool
	}{
		{"init", c.Init != nil}, {"put node", c.PutNode != nil}, {"put worker", c.PutWorker != nil},
		{"remove worker", c.RemoveWorker != nil}, {"assign", c.Assign != nil}, {"unassign", c.Unassign != nil},
		{"put subscribers", c.PutSubscribers != nil}, {"remove subscriber", c.RemoveSubscriber != nil},
		{"set", c.Set != nil}, {"put ban", c.PutBan != nil}, {"remove ban", c.RemoveBan != nil},
		{"resync AKA", c.ResyncAKA != nil},
		{"set partner", c.SetPartner != nil}, {"set synced", c.SetSynced != nil}, {"takeover", c.Takeover != nil},
		{"unserve", c.Unserve != nil}, {"move address", c.MoveAddress != nil}, {"set mode", c.SetMode != nil},
		{"remove node", c.RemoveNode != nil}, {"put audit", c.PutAudit != nil}, {"acknowledge alarm", c.AckAlarm != nil},
		{"raise schema", c.RaiseSchema != nil}, {"put profile", c.PutProfile != nil},
		{"put external subscriber", c.PutExternal != nil}, {"remove external subscriber", c.RemoveExternal != nil},
		{"replace external subscriber", c.ReplaceExternal != nil},
		{"put remote server", c.PutRemoteServer != nil}, {"put membership", c.PutMembership != nil},
		{"change dial plan", c.DialPlan != nil}, {"put incident", c.PutIncident != nil},
		{"renumber", c.Renumber != nil}, {"put services", c.PutServices != nil}, {"change short messages", c.SMS != nil},
		{"rename subscriber", c.Rename != nil},
	} {
		if o.set {
			name, n = o.name, n+1
		}
	}
	if n != 1 {
		return ""
	}
	return name
}

// String names the operation without its content, which may hold secrets.
func (c Command) String() string {
	op := c.op()
	if op == "" {
		op = "no single operation"
	}
	return fmt.Sprintf("{%s %s}", op, c.RequestID)
}

// GoString is String.
func (c Command) GoString() string { return c.String() }

// LogValue is String.
func (c Command) LogValue() slog.Value { return slog.StringValue(c.String()) }
