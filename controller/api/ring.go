package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
)

// RingSource reads and changes a P2P-SIP ring by way of one PN. A PN is named by the
// address of its ring port.
type RingSource interface {
	Ring(ctx context.Context) (Ring, error)
	// VirtualNodes returns the routing tables of a PN; an ordinary node has none.
	VirtualNodes(ctx context.Context, pn string) ([]VirtualNode, error)
	// LookupUser takes "1001", "1001@domain" or a SIP URI.
	LookupUser(ctx context.Context, user string) (RingUser, error)
	// LeaveRing has a PN hand its users over and stop. Without force the last super node
	// that is up refuses.
	LeaveRing(ctx context.Context, pn string, force bool) error
	// Promote makes an ordinary node a super node, and returns when that serves its users.
	Promote(ctx context.Context, pn string) error
}

// PNSetter is a RingSource that changes the name and the site of a PN, which may be down.
type PNSetter interface {
	SetPN(ctx context.Context, pn string, s PNSettings) error
}

// RingQuery is a call of a RingSource, on its way to the process of a PN.
type RingQuery struct {
	Op    string `json:"op"`
	PN    string `json:"pn,omitempty"`
	User  string `json:"user,omitempty"`
	Force bool   `json:"force,omitempty"`

	Settings PNSettings `json:"settings,omitzero"`
}

// RingReply answers a RingQuery.
type RingReply struct {
	Result  json.RawMessage `json:"result,omitempty"`
	Refusal string          `json:"refusal,omitempty"`
}

// The operations of a RingQuery.
const (
	RingOp         = "ring"
	VirtualNodesOp = "virtual-nodes"
	LookupOp       = "lookup"
	LeaveOp        = "leave"
	PromoteOp      = "promote"
	SetPNOp        = "set"
)

// Ask makes the call.
func (q RingQuery) Ask(ctx context.Context, s RingSource) (any, error) {
	switch q.Op {
	case RingOp:
		return s.Ring(ctx)
	case VirtualNodesOp:
		return s.VirtualNodes(ctx, q.PN)
	case LookupOp:
		return s.LookupUser(ctx, q.User)
	case LeaveOp:
		return nil, s.LeaveRing(ctx, q.PN, q.Force)
	case PromoteOp:
		return nil, s.Promote(ctx, q.PN)
	case SetPNOp:
		if setter, ok := s.(PNSetter); ok {
			return nil, setter.SetPN(ctx, q.PN, q.Settings)
		}
	}
	return nil, fmt.Errorf("the PN does not support the operation %.64q", q.Op)
}

// Ring is a ring as one PN knows it.
type Ring struct {
	Domain string `json:"domain"`
	Self   string `json:"self"`
	PNs    []PN   `json:"pns"` // by address

	Cuts []RingCut `json:"cuts,omitempty"` // by One and Other
}

// RingCut is two PNs that are up and cannot reach each other directly.
type RingCut struct {
	One   string `json:"one"` // the lower address
	Other string `json:"other"`
	Via   string `json:"via,omitempty"` // the PN that forwards between them; "": none does
}

// The tiers of PNs.
const (
	SuperNode    = "super"    // is on the circle, and keeps users
	OrdinaryNode = "ordinary" // serves phones, and is attached to a super node
)

// PN is a node of a ring as it describes itself. Of one that is down only Address is known.
type PN struct {
	Address     string         `json:"address"`
	Up          bool           `json:"up"`
	Tier        string         `json:"tier,omitempty"`
	AttachedTo  string         `json:"attached_to,omitempty"` // of an ordinary node
	Cluster     bool           `json:"cluster"`               // it is a worker of a cluster
	SIP         netip.AddrPort `json:"sip"`
	TLS         bool           `json:"tls"`
	Share       float64        `json:"share"`                // of the circle
	Positions   []float64      `json:"positions,omitempty"`  // of its virtual nodes on the circle, from 0 to 1; each ends an arc
	Users       int            `json:"users"`                // that it owns
	Replicas    int            `json:"replicas"`             // users of other owners
	CallRecords int            `json:"waiting_call_records"` // on its disk, for the cluster
	// Traffic is in IP bytes a second on its links, both ways, in the last minute; 0: not known.
	Traffic int `json:"traffic_bytes_per_second,omitempty"`

	Trunks  []string          `json:"trunks,omitempty"` // that it runs
	Storage *VoicemailStorage `json:"voicemail_storage,omitempty"`

	Name              string `json:"name,omitempty"`
	Site              string `json:"site,omitempty"`                // by default its name, or without one its address
	AreaCode          string `json:"area_code,omitempty"`           // of the site; "": the ring's
	EmergencyCallerID string `json:"emergency_caller_id,omitempty"` // of the site; "": a number of its trunks
}

// PNSettings change a PN. Nil keeps a value, and "" removes it. The last two hold for its whole site.
type PNSettings struct {
	Name              *string `json:"name,omitempty"`
	Site              *string `json:"site,omitempty"`
	AreaCode          *string `json:"area_code,omitempty"`
	EmergencyCallerID *string `json:"emergency_caller_id,omitempty"`
	// Restoring says that a system had stored these values, so that a newer check does not refuse them.
	Restoring bool `json:"restoring,omitempty"`
}

// TrafficText returns Traffic as an operator reads it, or "".
func (p PN) TrafficText() string {
	if p.Traffic == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f kB/s", float64(p.Traffic)/1000)
}

// VirtualNode is one place of a PN on the circle.
type VirtualNode struct {
	ID          string   `json:"id"` // 40 hexadecimal digits
	Share       float64  `json:"share"`
	Predecessor string   `json:"predecessor"` // PN
	Successors  []string `json:"successors"`  // PNs
	Fingers     []Finger `json:"fingers"`
}

// Finger points to the successor of the virtual node's ID + 2^Exponent.
type Finger struct {
	Exponent int    `json:"exponent"`
	ID       string `json:"id"`
	PN       string `json:"pn"`
}

// RingUser is what a ring has of a user.
type RingUser struct {
	AOR        string         `json:"aor"`
	Position   float64        `json:"position"` // of its key on the circle
	Owner      string         `json:"owner"`
	SIP        netip.AddrPort `json:"sip"`  // of the owner
	Hops       []string       `json:"hops"` // the PNs that the lookup passed
	Subscriber bool           `json:"subscriber"`
	Cluster    bool           `json:"cluster"` // the subscriber is the cluster's
	Contacts   []RingContact  `json:"contacts"`
	// Holder tells the subscriber from the earlier and later ones of this name.
	Holder uint64 `json:"holder,omitempty"`
}

// RingContact is a phone that is registered at a ring.
type RingContact struct {
	URI       string         `json:"uri"`
	PN        string         `json:"pn"` // that holds the flow
	Transport string         `json:"transport"`
	Source    netip.AddrPort `json:"source"`
	Expires   int            `json:"expires"` // in seconds
}
