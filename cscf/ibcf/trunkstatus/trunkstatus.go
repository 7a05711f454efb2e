// Package trunkstatus is the query that the role of state.TrunkGroup answers about the trunks,
// in JSON. It has little but types, so that a controller need not import the IBCF. No field holds a
// secret. Counters start at 0 after a failover.
package trunkstatus

import (
	"net/netip"
	"time"

	"bellwether/cscf/role"
)

// ReportQuery is answered by the IBCF.
var ReportQuery = role.Query[Query, Report]{Name: "trunks", Encoding: role.BareJSON, Idempotent: true}

// Query asks for a Report.
type Query struct {
	// Test, if set, names a trunk that is to be resolved, probed and registered now. The reply
	// does not wait for that: ask again, without Test, until Trunk.Testing is false (at most 30 s).
	Test string `json:"test,omitempty"`
	// Probe names a trunk, or All, that is to be probed unless it has just answered. The reply
	// does not wait for that either: see the function Probe.
	Probe string `json:"probe,omitempty"`
	// EndCallbacks are numbers whose callbacks end now.
	EndCallbacks []string `json:"end_callbacks,omitempty"`
}

// All stands for every trunk in Query.Probe.
const All = "*"

// Report is the state of all trunks.
type Report struct {
	Trunks []Trunk `json:"trunks"`
	// International counts the international calls that were attempted over trunks in the last
	// BurstWindow, by the caller's identity.
	International map[string]int `json:"international,omitempty"`
	// Callbacks are those that have not expired, the newest first.
	Callbacks []Callback `json:"callbacks,omitempty"`
}

// BurstWindow is the period of Report.International.
const BurstWindow = 10 * time.Minute

// SilentAfter is how long a request waits for a response before its trunk is Silent.
const SilentAfter = time.Second

// The states of a trunk.
const (
	Starting = "starting"
	Up       = "up"
	Down     = "down"
	Unknown  = "unknown" // the worker or the PN that runs it does not answer
)

// Trunk is the state of one trunk.
type Trunk struct {
	Name    string    `json:"name"`
	State   string    `json:"state"`
	Cause   string    `json:"cause,omitempty"` // of Down, in one line
	Since   time.Time `json:"since"`
	Testing bool      `json:"testing,omitempty"`
	Checks  []Check   `json:"checks"` // the latest of each kind
	// Silent says that a request to the server in use has had no response, nor has any since.
	Silent  bool `json:"silent,omitempty"`
	Awaited bool `json:"awaited,omitempty"` // see Query.Probe

	Local           netip.AddrPort `json:"local"`  // the cluster's address towards the trunk
	Remote          netip.AddrPort `json:"remote"` // the server in use
	Transport       string         `json:"transport"`
	RegisteredUntil time.Time      `json:"registered_until,omitzero"`
	Account         string         `json:"account,omitempty"` // the URI that it registers, if it does

	Calls    int    `json:"calls"` // ringing or established
	Incoming uint64 `json:"incoming"`
	Outgoing uint64 `json:"outgoing"`
	Failed   uint64 `json:"failed"` // outgoing calls that the trunk could not carry
}

// The kinds of checks, in their order.
const (
	DNS      = "dns"
	Options  = "options"
	Register = "register"
)

// Check is the result of a lookup, a probe or a registration.
type Check struct {
	Kind   string        `json:"kind"`
	OK     bool          `json:"ok"`
	Detail string        `json:"detail"`
	Took   time.Duration `json:"took"`
}
