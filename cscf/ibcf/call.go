package ibcf

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

const (
	maxLegs        = 256
	maxDialogs     = 16      // early dialogs of one INVITE
	maxDialogBytes = 8 << 10 // of the headers that a leg keeps
	noLeg          = -1
)

// call is one initial INVITE with the dialogs on both sides of the border. A call is used only
// in the shard of its Call-ID. The names of the exported fields are stored.
type call struct {
	ID        string
	CallID    string
	Number    string // called
	Outside   string // the party behind the trunk, as a name-addr for phones
	Emergency bool

	Callback  bool                   `cbor:",omitempty"` // it is a PSAP callback
	Callbacks []trunkstatus.Callback `cbor:",omitempty"` // to the numbers that this emergency call has shown

	Numbers cdr.Numbers `cbor:",omitempty"` // for the call records
	Leg     private.Leg `cbor:",omitzero"`  // of our next INVITE to the core

	Attempts []attempt
	Attempt  int       // the current one
	More     bool      `cbor:",omitempty"` // the Site has further trunks to try
	Deadline time.Time // of the current attempt's ring time; zero: none
	Heard    bool      // an attempt has had a response, or has timed out
	Alerting bool      // the current attempt has had a 18x
	Status   int       // of the final response to the caller; 0: none yet

	Legs       []*leg       // the caller's is the first
	Transfer   *transfer    // while its target is called
	Reinviting *transfer    `cbor:",omitempty"` // from then until the trunk has answered
	Failed     *transfer    `cbor:",omitempty"` // the last one, if the call has stayed with its transferor
	Replacing  *replacement `cbor:",omitempty"`
	Referred   *referred    `cbor:",omitempty"`
	Expires    time.Time
	Channel    channel // guarded by callTable.mu

	User     string       `cbor:",omitempty"` // IMPI of the subscriber whose limits apply
	External bool         `cbor:",omitempty"` // User may have no profile: one of an outside HSS, or the identity of a group
	Holder   state.Holder `cbor:",omitempty"` // of User; zero: unknown
	Answered int64        `cbor:",omitempty"` // in Unix milliseconds; guarded by callTable.mu
	Cause    string       `cbor:",omitempty"` // for which we have released the call

	Credential state.Credential `cbor:",omitzero"` // of User, when the call began to count

	Required options       `cbor:",omitzero"`  // by the trunk
	MinSE    time.Duration `cbor:",omitempty"` // of the trunk, if we do its session timer
	Refresh  int64         `cbor:",omitempty"` // when we refresh the session, in Unix milliseconds; 0: we do not
	Timer    ua.Timer      `cbor:",omitzero"`  // that we refresh

	Shown []netip.AddrPort `cbor:",omitempty"` // see alg.ALG.Shown

	trunk        *state.Trunk // as last seen, for a BYE after its removal
	charged      bool         // it counts for User; guarded by callTable.mu
	listed       []string     // see noteCoreLegs; guarded by callTable.mu
	diversionKey string       // see IBCF.loops; set before the call is in the table
	stopRefresh  func()
	stopExpiry   func() // guarded by callTable.mu
}

// channel is a call's use of a trunk; zero once the call has ended.
type channel struct {
	Trunk  string
	Remote netip.AddrPort
}

type legState uint8

const (
	early legState = iota
	confirmed
	terminated
)

// leg is our end of a dialog (RFC 3261 §12). A leg without a RemoteTag stands for an INVITE
// that we sent, and is copied for each dialog that answers.
type leg struct {
	Trunk   string // "": towards the S-CSCFs
	Flow    sipmsg.Flow
	Attempt int
	State   legState
	ByeDue  bool // our own BYE has had no final response
	Peer    int  // index of the leg on the other side, or noLeg
	unacked bool // our first 2xx has had no ACK, and no other request
	ackDue  bool // a trunk's 2xx to our offer waits for the phone's ACK

	Party   party  `cbor:",omitzero"`
	Joined  string `cbor:",omitempty"` // the Call-ID of a leg that a transfer or Replaces began
	Refusal int    `cbor:",omitempty"` // the status with which that INVITE was refused

	NotifyDue *outcome `cbor:",omitempty"` // of a transferor, until its last NOTIFY has a final response

	reliable    ua.Provisionals // to an INVITE whose PRACKs we send
	Provisional provisional     `cbor:",omitzero"`

	dialog.Dialog `cbor:"-"` // see storedLeg; From and To are name-addrs without tags
	Contact       string     // ours

	Invite, NonInvite sent // the last requests that we sent

	// The last INVITE that we received, for a 2xx that outlives its transaction.
	InviteHead []byte
	InviteFrom transaction.Peer

	// Of a trunk's leg, for a transfer. A target's leg has the SDP of its reliable 1xx.
	SDP    []byte // the last one received, as the phones saw it
	Offer  []byte // the target's SDP, until the trunk has accepted it
	Origin origin

	FirstSDP []byte `cbor:",omitempty"` // once SDP is another
	Refused  uint32 `cbor:",omitempty"` // the CSeq of our INVITE that was repeated with more codecs

	Agreed, Proposed *description `cbor:",omitempty"` // what we have sent to a trunk
	Streams          int          `cbor:",omitempty"` // of the last SDP from the core, if the trunk has more

	SDPSource, OfferSource netip.Addr `json:",omitzero"` // see sdp.Source
}

// sent maps a received request to the request that went on.
type sent struct {
	ID       string // see requestID
	Own      bool   // see IBCF.originate
	Received uint32 // CSeq number
	First    uint32 // CSeq number before any challenge
	CSeq     uint32

	Interval time.Duration // see callersInterval
	Added    options       `cbor:",omitzero"`

	Credentials *digest.Answers `cbor:",omitempty"` // of an INVITE
}

func hash(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, parts...))
	return hex.EncodeToString(sum[:10])
}

// requestID is the same for the retransmissions of a request.
func requestID(m *sipmsg.Message) string {
	via, _ := m.TopVia()
	number, _ := m.CSeq()
	return hash(m.CallID(), m.FromTag(), number, via.Branch())
}

func (c *call) caller() *leg { return c.Legs[0] }

func (c *call) find(localTag, remoteTag string) *leg {
	for _, g := range c.Legs {
		if g.LocalTag == localTag && g.RemoteTag == remoteTag {
			return g
		}
	}
	return nil
}

func (c *call) peer(g *leg) *leg {
	if g.Peer == noLeg {
		return nil
	}
	return c.Legs[g.Peer]
}

func (c *call) add(g leg) *leg {
	g.Peer, g.CallID = noLeg, cmp.Or(g.Joined, c.CallID)
	c.Legs = append(c.Legs, &g)
	return &g
}

func (c *call) connect(g, h *leg) {
	g.Peer, h.Peer = slices.Index(c.Legs, h), slices.Index(c.Legs, g)
}

func (c *call) disconnect(g *leg) {
	if h := c.peer(g); h != nil {
		g.Peer, h.Peer = noLeg, noLeg
	}
}

// ended reports whether the call no longer needs its trunk.
func (c *call) ended() bool {
	return c.Status != 0 && !slices.ContainsFunc(c.Legs, func(g *leg) bool { return g.Trunk != "" && g.State == confirmed })
}

// addDialog adds the dialog that a response to our INVITE forms; nil if the call has too many.
func (c *call) addDialog(invite *leg, m *sipmsg.Message) *leg {
	room := maxDialogs
	if m.Status() >= 200 {
		room *= 2
	}
	for _, g := range c.Legs {
		if g.LocalTag == invite.LocalTag {
			room--
		}
	}
	if room < 0 || len(c.Legs) >= maxLegs {
		return nil
	}
	out := c.add(*invite)
	out.RemoteTag = strings.Clone(m.ToTag())
	if invite.Invite.Own || c.Status != 0 {
		return out
	}
	in := c.caller()
	if in.Peer != noLeg { // each answer needs a dialog of its own with the caller
		in = c.add(*in)
		in.LocalTag, in.State, in.Provisional = hash(out.LocalTag, out.RemoteTag), early, provisional{}
	}
	c.connect(in, out)
	return out
}

// number gives the request that is sent for m its CSeq. A retransmission that reaches the
// successor after a failover gets the same one.
func (g *leg) number(m *sipmsg.Message, own bool) *sent {
	s := g.last(m.Method())
	if id := requestID(m); s.ID != id {
		g.CSeq++
		*s = sent{ID: id, Own: own, First: g.CSeq, CSeq: g.CSeq, Interval: callersInterval(m)}
		s.Received, _ = m.CSeq()
	}
	return s
}

func (g *leg) last(method string) *sent {
	if method == "INVITE" {
		return &g.Invite
	}
	return &g.NonInvite
}

// refreshTarget is Dialog.Refresh for any Contact. Some gateways write a malformed one, which
// does no harm, since it does not decide the next hop.
func (g *leg) refreshTarget(m *sipmsg.Message) {
	if a := firstAddress(m, sipmsg.Contact); a.URI != "" && a.URI != "*" {
		g.Target = strings.Clone(a.URI)
	}
}

// receiveInvite keeps what the responses to an INVITE need.
func (g *leg) receiveInvite(r *transaction.Request) {
	head := r.Message.Response(100, "", "")
	for route := range r.Message.Values(sipmsg.RecordRoute) {
		head.Add(sipmsg.RecordRoute, route)
	}
	g.InviteHead, g.InviteFrom = head.Bytes(), r.From
	via, _ := r.Message.TopVia()
	if addr, ok := transaction.ResponseAddr(via); ok && r.From.Group == 0 && !r.From.Reliable() {
		g.InviteFrom.Flow.Remote = addr
	}
}

// oversized reports whether a message would make a leg keep too much.
func oversized(m *sipmsg.Message) bool {
	size := 0
	for _, h := range [...]sipmsg.Header{sipmsg.ViaHeader, sipmsg.From, sipmsg.To, sipmsg.CallID, sipmsg.Contact, sipmsg.RecordRoute} {
		for v := range m.Values(h) {
			size += len(v)
		}
	}
	return size > maxDialogBytes
}
