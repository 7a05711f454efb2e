// Package release has what the roles share when the network ends a call (TS 24.229 §5.4.5):
// the causes, and the queries that ask for it.
//
// It ends no call; the S-CSCF and the IBCF do.
//
// Invariant: only an Order with Emergency ends an emergency call. Failure mode: a role of an
// earlier version answers each query with an error.
package release

import (
	"slices"
	"strings"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
)

// The causes, as values of Reason (RFC 3326). The call record repeats them.
const (
	Operator          = `Q.850;cause=31;text="ended by an operator"`
	SubscriberRemoved = `Q.850;cause=31;text="subscriber removed"`
	AccessRevoked     = `Q.850;cause=31;text="access revoked"`
	TrunkRemoved      = `Q.850;cause=31;text="trunk removed"`
	PNLeft            = `Q.850;cause=31;text="PN left"`
	DurationLimit     = `Q.850;cause=102;text="duration limit reached"`
	MediaTimeout      = `Q.850;cause=102;text="media timeout"`
	SessionExpired    = `Q.850;cause=102;text="session expired"`
	NoACK             = `Q.850;cause=102;text="no ACK"`
	ByeLost           = `Q.850;cause=31;text="BYE lost"`
	ConnectionLost    = `Q.850;cause=41;text="connection lost"`
	NoSRTP            = `Q.850;cause=88;text="SRTP required"`
	NoBearer          = `Q.850;cause=47;text="no bearer"`
	NoMediaPort       = `Q.850;cause=47;text="no media port"`
	Deregistered      = `Q.850;cause=31;text="phone de-registered"`
	NoAMR             = `Q.850;cause=65;text="AMR needs the package bellwether-amr"`
	ProxyFailed       = `Q.850;cause=41;text="web-call proxy failed"`
	// Transferred is for the call to the target of a transfer, whose phone is to list no missed call.
	Transferred = `SIP;cause=200;text="call transferred"`
)

// IsCause reports whether a Reason is one of the causes.
func IsCause(reason string) bool {
	return slices.Contains([]string{Operator, SubscriberRemoved, AccessRevoked, TrunkRemoved, PNLeft, DurationLimit, MediaTimeout, SessionExpired, NoACK, ByeLost, ConnectionLost, NoSRTP, NoBearer, NoMediaPort, Deregistered, NoAMR, ProxyFailed, Transferred}, reason)
}

// Listed is a Call-ID as the list of calls shows it. Queries and results have this form.
func Listed(callID string) string {
	return strings.ToValidUTF8(callID[:min(len(callID), cdr.MaxText)], "?")
}

// CallsQuery is sent by a Client.
var CallsQuery = role.Query[Query, Result]{Name: "release", Encoding: role.JSON, Idempotent: true}

// Query has an Order, for an S-CSCF or the IBCF, or else Silent, Reconnected, Audit or Users, for an S-CSCF.
type Query struct {
	Order  Order     `json:",omitzero"`
	Silent []Silence `json:",omitempty"`
	// Reconnected are the bindings of phones that have replaced their connections.
	Reconnected []uint64 `json:",omitempty"`
	// Audit are Call-IDs, of which the result names the Unknown ones.
	Audit []string `json:",omitempty"`
	// Users are IMPIs, of which the result names those InCall.
	Users []string `json:",omitempty"`
}

// Order ends the calls with a Call-ID, of a subscriber, or over a trunk.
type Order struct {
	CallID, IMPI, Trunk string
	Party               string `json:",omitempty"` // an IMPI that narrows CallID, which anybody can use again

	Cause     string
	Emergency bool // emergency calls end too
	DryRun    bool // no call ends
}

// Selects reports whether the order is for a call with these subscribers and trunks.
func (o Order) Selects(listedCallID string, impis, trunks []string) bool {
	return o.CallID != "" && o.CallID == listedCallID && (o.Party == "" || slices.Contains(impis, o.Party)) ||
		o.IMPI != "" && slices.Contains(impis, o.IMPI) || o.Trunk != "" && slices.Contains(trunks, o.Trunk)
}

// Silence says that the relay gets no media from a party of a call.
type Silence struct {
	CallID string
	Callee bool // else the caller
	Held   bool
	Trunk  bool // the session is a trunk's, and so outlives a transfer
}

// Result has Call-IDs.
type Result struct {
	Ended     []string `json:",omitempty"`
	Emergency []string `json:",omitempty"` // were spared
	// Kept go on: after an Order, the role lacks what a BYE needs; after Silent, they are still established.
	Kept []string `json:",omitempty"`
	// Unknown are not in progress at the role.
	Unknown []string `json:",omitempty"`
	// InCall are IMPIs.
	InCall []string `json:",omitempty"`
}

// Add adds the calls of another result.
func (r *Result) Add(other Result) {
	r.Ended, r.Emergency, r.Kept = append(r.Ended, other.Ended...), append(r.Emergency, other.Emergency...), append(r.Kept, other.Kept...)
	r.Unknown, r.InCall = append(r.Unknown, other.Unknown...), append(r.InCall, other.InCall...)
}

// Compact leaves each call once in the sum of the results of an Order.
func (r *Result) Compact() {
	for _, ids := range []*[]string{&r.Ended, &r.Emergency, &r.Kept} {
		slices.Sort(*ids)
		*ids = slices.Compact(*ids)
	}
	r.Kept = slices.DeleteFunc(r.Kept, func(id string) bool {
		_, ended := slices.BinarySearch(r.Ended, id)
		return ended
	})
}

// byeStep puts the CSeq of a BYE above requests that are under way, or were not stored.
const byeStep = 100

// ByeCSeq returns the CSeq of the network's BYE in the name of a party whose last known one is given.
func ByeCSeq(last uint32) uint32 { return max(last, min(last+byeStep, 1<<31-1)) }
