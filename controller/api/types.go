package api

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"time"
)

// Status is the cluster as the answering node sees it.
type Status struct {
	Cluster string   `json:"cluster"` // cluster id; empty: the cluster has not begun
	Name    string   `json:"name"`    // of the cluster, for people
	Domain  string   `json:"domain"`  // home network domain
	Node    string   `json:"node"`    // the node that answers
	Version string   `json:"version"` // of that node
	Leader  string   `json:"leader"`  // empty: none is known
	Term    uint64   `json:"term"`
	Quorum  bool     `json:"quorum"` // a majority of the controllers works together
	Nodes   []Node   `json:"nodes"`
	Workers []Worker `json:"workers"`
	// TLS says that the answering node accepts SIP over TLS, at the port after Node.SIPPort.
	TLS bool `json:"tls,omitempty"`
	// Trunks is the number of trunks.
	Trunks int `json:"trunks,omitempty"`
	// Callbacks are those of the emergency calls of the last 30 minutes, the newest first.
	Callbacks []Callback `json:"callbacks,omitempty"`
	// DesiredVoters is how many nodes should vote.
	DesiredVoters int `json:"desired_voters,omitempty"`
	// Schema is that of the cluster state, which all nodes know.
	Schema int `json:"schema,omitempty"`
	// Subscribers that are provisioned.
	Subscribers int     `json:"subscribers"`
	Users       int     `json:"users"` // registered private identities (IMPI)
	Calls       int     `json:"calls"` // in progress
	Alarms      []Alarm `json:"alarms"`
	// Doubts are the service addresses and trunks that their probes do not show to work.
	Doubts []Doubt `json:"doubts,omitempty"`
	// What the answering node did not let in since its start, by reason, and
	// how many sources it bans by itself now.
	Refused  map[string]uint64 `json:"refused"`
	Received uint64            `json:"received"` // messages that came to its SIP ports since then
	Bans     int               `json:"bans"`
	// Traffic is what all workers did since the front process of the answering node
	// began, as far as it heard of them, and Rates how much that is a second now.
	Traffic Traffic `json:"traffic"`
	Rates   Rates   `json:"rates"`
	// Spread is set while users have yet to move to new workers.
	Spread *Spread `json:"spread,omitempty"`
	// Backlog is set while registrations or subscriptions wait for more than a second.
	Backlog *Backlog `json:"backlog,omitempty"`
	// Incidents counts those of the last 24 hours.
	Incidents int `json:"incidents,omitempty"`
	// Incident is the newest of them that was not planned, or else the newest.
	Incident *Incident `json:"incident,omitempty"`
	// Offload is that of the answering node; a witness and a PN have none.
	Offload *Offload `json:"offload,omitempty"`
	// Ring is set where a PN answers. Nodes are the PNs then, and there is no leader, quorum or worker.
	Ring *Ring `json:"ring,omitempty"`
}

// Traffic counts what was done. The figures only grow, until who counts begins
// anew; so whoever misses some of them loses nothing, and has the mean rate
// between any two that he has.
type Traffic struct {
	Calls         uint64 `json:"calls"`         // that users began; S-CSCFs count them
	Registrations uint64 `json:"registrations"` // REGISTERs that were accepted, also to renew or to end one; S-CSCFs count them
	// Requests that were answered 408 or 5xx. A P-CSCF counts those of phones, and the
	// cluster those of its P-CSCFs.
	Failures uint64 `json:"failures"`
	Messages uint64 `json:"messages"` // SIP messages that came to workers
}

// Rates are Traffic per second, the mean of the last ten seconds.
type Rates struct {
	Calls         float64 `json:"calls"`
	Registrations float64 `json:"registrations"`
	Failures      float64 `json:"failures"`
	Messages      float64 `json:"messages"`
}

// Node is one machine.
type Node struct {
	Name       string `json:"name"`
	Address    string `json:"address"`            // of the port between nodes
	Service    string `json:"service"`            // address that phones use
	Service6   string `json:"service6,omitempty"` // second one, IPv6
	Controller bool   `json:"controller"`
	Votes      bool   `json:"votes"` // it counts for the majority of the controllers
	Leader     bool   `json:"leader"`
	Connected  bool   `json:"connected"` // the answering node reaches it
	// Node that holds the service addresses, where they were moved away.
	Holder  string `json:"holder,omitempty"`
	Version string `json:"version"`
	// SIPPort is the port for phones at the service addresses, UDP and TCP.
	SIPPort uint16 `json:"sip_port,omitempty"`
	// Witness says that the node only votes: it has no workers and no service address.
	Witness bool `json:"witness,omitempty"`
	// Joining and Leaving are set while the node is being added or removed.
	Joining bool `json:"joining,omitempty"`
	Leaving bool `json:"leaving,omitempty"`
	// Replaced says that the certificate of the node is revoked, and its new machine has yet to join.
	Replaced bool `json:"replaced,omitempty"`
	// FailedOver says that an operator failed the node over, and has not given it back.
	FailedOver bool `json:"failed_over,omitempty"`
	// Installed is the version that it runs after an upgrade, where that is another one.
	Installed string `json:"installed,omitempty"`
	// Of its worker process, where that is linked to the answering node: CPU cores in
	// use over the last second, and bytes that it has from the system.
	CPU    float64 `json:"cpu,omitempty"`
	Memory uint64  `json:"memory,omitempty"`
	Router *Router `json:"router,omitempty"`
	// CertificateEnd is when the certificate runs out by which the answering node knows
	// it; zero: it does not reach it.
	CertificateEnd time.Time `json:"certificate_end,omitzero"`
	// Fitness is how well it can serve; nil: the answering node has no recent report.
	Fitness *Fitness `json:"fitness,omitempty"`
}

// Router is how busy the event router of a worker process is.
type Router struct {
	Executors int     `json:"executors"`
	Occupancy float64 `json:"occupancy"` // 0 to 1 and more; from 0.4 on there are more executors
	DelayMS   int64   `json:"delay_ms"`  // for how long messages wait
	// Refused are the messages that it refused since the process began, by class.
	Refused map[string]uint64 `json:"refused,omitempty"`
}

// Worker is one serving role.
type Worker struct {
	ID        string  `json:"id"`
	Kind      string  `json:"kind"` // p-cscf, i-cscf or s-cscf
	Node      string  `json:"node"`
	Group     uint32  `json:"group"`   // its own group
	Serving   string  `json:"serving"` // worker that is to serve the group now; empty: nobody is
	Standby   string  `json:"standby"` // worker that would take over from it; empty: there is none
	Synced    bool    `json:"synced"`  // the standby is there, and holds everything that was promised to anybody
	Epoch     uint64  `json:"epoch"`   // grows at each change of the serving worker
	Users     int     `json:"users"`
	Calls     *int    `json:"calls,omitempty"` // nil: this kind keeps no calls
	Load      float64 `json:"load"`            // requests in flight plus CPU cores in use, as min-load sees it
	Connected bool    `json:"connected"`       // the answering node has a link to who serves the group
	// Who is to serve the group serves nobody: neither a majority of the controllers
	// nor the standby lets it.
	Silent bool   `json:"silent,omitempty"`
	Mode   string `json:"mode,omitempty"` // drained or paused
	// Services are those that an I-CSCF is limited to: register, call, message,
	// subscribe; none: it is for all.
	Services []string `json:"services,omitempty"`
	// An operator of the answering node lets it serve without controllers and
	// without its standby.
	Alone bool `json:"alone,omitempty"`
	// How the worker's own group is backed up.
	Sync string `json:"sync"` // synced, resync, out, alone, away where the standby is not connected, or none where there is none
	Lag  uint64 `json:"lag"`  // records that the standby does not hold yet
	// Of the worker's own group, since whoever serves it now took it up.
	Traffic Traffic `json:"traffic"`
}

// User is a registered public identity.
type User struct {
	Identity     string    `json:"identity"`
	IMPI         string    `json:"impi"`
	Name         string    `json:"name,omitempty"`
	Identities   []string  `json:"identities"` // implicit registration set, default first
	PCSCF        Serving   `json:"p_cscf"`
	SCSCF        Serving   `json:"s_cscf"`
	Contacts     []Contact `json:"contacts"`
	Path         []string  `json:"path"`
	ServiceRoute []string  `json:"service_route"`
	Expires      time.Time `json:"expires"`                // of the longest contact
	LastRefusal  *Refusal  `json:"last_refusal,omitempty"` // nil: none since the last successful registration
	// OutsideSCSCF is the S-CSCF of another core that serves the user. Its contacts are not known here.
	OutsideSCSCF string `json:"outside_s_cscf,omitempty"`
}

// Refusal says when and why a request of a user's phone was refused.
type Refusal struct {
	At    time.Time `json:"at"`
	Cause string    `json:"cause"`
}

// Registration is a registered public identity in the list of users.
type Registration struct {
	Identity string  `json:"identity"` // that the phone registered, or the default one where our P-CSCFs do not know it
	IMPI     string  `json:"impi"`
	Name     string  `json:"name,omitempty"`
	PCSCF    Serving `json:"p_cscf"` // zero: none of ours
	SCSCF    Serving `json:"s_cscf"`
}

// Serving says whose a user is, and who serves it now.
type Serving struct {
	Home    string `json:"home"`    // worker id
	Serving string `json:"serving"` // worker id
}

// Contact is one registered phone.
type Contact struct {
	URI     string    `json:"uri"`
	Flow    string    `json:"flow"` // how the phone is reached, such as "udp 10.0.0.1:5060 192.0.2.7:5060"
	Q       float64   `json:"q"`    // RFC 3261 §20.10, 0 to 1
	Expires time.Time `json:"expires"`
}

// Call is a call in progress.
type Call struct {
	CallID  string    `json:"call_id"`
	From    string    `json:"from"`
	To      string    `json:"to"`
	State   string    `json:"state"` // trying, ringing or confirmed
	Started time.Time `json:"started"`
	// Workers that the call runs through; empty where it does not.
	POrig string `json:"p_orig,omitempty"`
	SOrig string `json:"s_orig,omitempty"`
	I     string `json:"i,omitempty"`
	STerm string `json:"s_term,omitempty"`
	PTerm string `json:"p_term,omitempty"`

	Audio Audio `json:"audio,omitzero"` // of a relayed call, from its first packet

	RelayedBy string `json:"relayed_by,omitempty"` // the nodes that relay its media, with commas between them

	ICID       string `json:"icid,omitempty"`        // as in its records
	Callee     string `json:"callee,omitempty"`      // the user or the outside party who has answered
	AnsweredBy string `json:"answered_by,omitempty"` // mailbox or attendant
}

// Alarm is something that an operator should know or mend.
type Alarm struct {
	Code     string    `json:"code"`     // stable, such as child_crashed
	Severity string    `json:"severity"` // warning or critical
	Node     string    `json:"node"`
	Since    time.Time `json:"since"`
	Text     string    `json:"text"`
	WhatToDo string    `json:"what_to_do"`
	Key      string    `json:"key"`             // names this alarm when it is acknowledged
	Known    string    `json:"known,omitempty"` // who acknowledged it
	// Cause is the key of the alarm that this one follows from, or maintenance:NODE or recovery:NODE.
	Cause         string `json:"cause,omitempty"`
	CauseText     string `json:"cause_text,omitempty"`       // the same for an operator
	CauseWhatToDo string `json:"cause_what_to_do,omitempty"` // the remedy of the cause
	Planned       bool   `json:"planned,omitempty"`          // it follows from maintenance
	// CauseSince is when a cause began that is younger than its consequences: a recovery.
	CauseSince time.Time `json:"cause_since,omitzero"`
	// Suppressed says that it pages nobody: it has a cause, or waits some seconds for one.
	Suppressed bool `json:"suppressed,omitempty"`
}

// Subscriber is one provisioned subscription. Its secret never leaves the node.
type Subscriber struct {
	IMPI       string     `json:"impi"`
	Name       string     `json:"name,omitempty"`
	Site       string     `json:"site,omitempty"` // in a ring. An export has none
	Realm      string     `json:"realm"`
	Identities []Identity `json:"identities"`
	Algorithms []string   `json:"algorithms"` // for which a secret is stored: MD5, SHA-256
	AKA        *StoredAKA `json:"aka,omitempty"`
	// UserNames are the digest user names for which a hash of the password is stored:
	// the ShortName of the IMPI, the IMPI, or both.
	UserNames []string `json:"user_names,omitempty"`
	// External marks the stored profile of a user of the outside HSS. An export has none.
	External bool `json:"external,omitempty"`
	// Mailboxes are the identities that have one. An export has none.
	Mailboxes []string `json:"mailboxes,omitempty"`
	// Revision is another one when anything of it was changed, also a secret. An export
	// has none.
	Revision string `json:"revision,omitempty"`
}

// StoredAKA says that a subscriber has a USIM, and nothing of its secrets.
type StoredAKA struct {
	AMF string `json:"amf"` // 4 hex digits
}

// Identity is a public identity (IMPU) of a subscriber.
type Identity struct {
	URI    string `json:"uri"` // sip: or tel:
	Set    int    `json:"set"` // number of its implicit registration set
	Barred bool   `json:"barred,omitempty"`
}

// NewSubscriber is a subscriber to store; one of the same IMPI is replaced.
type NewSubscriber struct {
	IMPI       string      `json:"impi"`
	Name       string      `json:"name,omitempty"` // "": a stored one stays
	Realm      string      `json:"realm"`
	Identities []Identity  `json:"identities"`
	HA1        Credentials `json:"ha1"`           // for the IMPI as digest user name; zero: none
	AKA        *AKA        `json:"aka,omitempty"` // nil: no USIM
	// ShortHA1 is for the ShortName of the IMPI as digest user name; zero: none.
	ShortHA1 Credentials `json:"short_ha1,omitzero"`
	// Keep says that secrets which are not given stay as they are stored; a
	// subscriber of this IMPI is replaced and has to exist, with the same realm
	// where a password stays. AddSubscriber alone takes it.
	Keep bool `json:"keep,omitempty"`
	// NoName removes the stored name. MergeSubscribers alone takes it.
	NoName bool `json:"no_name,omitempty"`
	// Was is the Revision that a change is made of: if the subscriber has another one by
	// now, it is a Conflict. Empty: whatever he was. AddSubscriber alone takes it.
	Was string `json:"was,omitempty"`
	// Line it came from in an import file, for error messages; 0: none.
	Line int `json:"line,omitempty"`
}

// Credentials are the digest secrets of a subscriber, H(user name:realm:password)
// in lower-case hex (RFC 7616 §3.4.2). At least one is set, or AKA is. Printing,
// logging and JSON hide them; only the client sends them, with ImportSubscribers
// and AddSubscriber.
type Credentials struct {
	MD5    string `json:"md5,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
}

const hidden = "[hidden]"

// String hides the secrets.
func (Credentials) String() string { return hidden }

// Format hides the secrets from every verb.
func (Credentials) Format(s fmt.State, _ rune) { fmt.Fprint(s, hidden) }

// LogValue hides the secrets.
func (Credentials) LogValue() slog.Value { return slog.StringValue(hidden) }

// MarshalJSON hides the secrets.
func (Credentials) MarshalJSON() ([]byte, error) { return json.Marshal(hidden) }

// AKA is what the network knows of a USIM (TS 33.102 §6.3, TS 35.206), in
// lower-case hex. OPc stands for the operator's OP, which is not kept. K and OPc
// are hidden like Credentials, and sent by the same two calls only.
type AKA struct {
	K   string `json:"k"`   // 32 digits
	OPc string `json:"opc"` // 32 digits
	AMF string `json:"amf"` // 4 digits, no secret
}

// String hides the secrets.
func (AKA) String() string { return hidden }

// Format hides the secrets from every verb.
func (AKA) Format(s fmt.State, _ rune) { fmt.Fprint(s, hidden) }

// LogValue hides the secrets.
func (AKA) LogValue() slog.Value { return slog.StringValue(hidden) }

// MarshalJSON hides the secrets.
func (AKA) MarshalJSON() ([]byte, error) { return json.Marshal(hidden) }

// ImportResult says what an import did.
type ImportResult struct {
	Added    int `json:"added"`
	Replaced int `json:"replaced"`
	// WithoutShortName counts those stored without their ShortHA1, because an upgrade
	// of the cluster is not finished.
	WithoutShortName int `json:"without_short_name,omitempty"`
	// Warning says which identities clash with an emergency number. A MergeResult has its own list.
	Warning string `json:"warning,omitempty"`
}

// Processes of a node that can be profiled. Where isolation is none there is only the
// front process, which is the whole node.
const (
	FrontProcess  = "front"
	WorkerProcess = "worker"
)

// ProfileQuery asks for a profile of a process of the node.
type ProfileQuery struct {
	Process string
	Kind    string        // cpu, mutex, heap or goroutine
	For     time.Duration // how long the CPU or the locks are watched; at most a minute
}

// Check says what is wrong with it.
func (q ProfileQuery) Check() error {
	switch {
	case q.Process != FrontProcess && q.Process != WorkerProcess:
		return Errorf(Invalid, "there is no process %q", q.Process).Advise("name front or worker")
	case q.Kind != "cpu" && q.Kind != "mutex" && q.Kind != "heap" && q.Kind != "goroutine":
		return Errorf(Invalid, "there is no profile of %q", q.Kind).Advise("ask for cpu, mutex, heap or goroutine")
	case q.For <= 0 || q.For > time.Minute:
		return Errorf(Invalid, "the CPU profile duration is out of range").Advise("give a time up to a minute, such as 10s")
	}
	return nil
}

// Profile says where a process spends its time or memory.
type Profile struct {
	Process string `json:"process"`
	Kind    string `json:"kind"`
	Data    []byte `json:"data"` // as "go tool pprof" reads it
}

// Reload says what a reload of the configuration changed.
type Reload struct {
	Applied []Change `json:"applied"`
	// Pending changes take effect when the node is restarted.
	Pending []Change `json:"pending"`
}

// Change is one key of the configuration that has a new value.
type Change struct {
	Key string `json:"key"`
	Old string `json:"old"`
	New string `json:"new"`
}

// Version names what a node runs.
type Version struct {
	Version string `json:"version"`
	Go      string `json:"go"`
	Node    string `json:"node,omitempty"`
	Schema  int    `json:"schema,omitempty"` // the latest of the cluster state that the node knows; 0: before 3
}

// Event is one line of the watch: what Type names is set, the others are not.
// A watch begins with a status event; one event may stand for several changes.
type Event struct {
	Type   string    `json:"type"` // status, alarm, user, call, worker, node
	Time   time.Time `json:"time"`
	Status *Status   `json:"status,omitempty"`
	Alarm  *Alarm    `json:"alarm,omitempty"`
	User   *User     `json:"user,omitempty"`
	Call   *Call     `json:"call,omitempty"`
	Worker *Worker   `json:"worker,omitempty"`
	Node   *Node     `json:"node,omitempty"`
	// Gone means that the named user, call, worker, node or alarm ended.
	Gone bool `json:"gone,omitempty"`
}
