// Package replace decides what a Replaces (RFC 3891) leads to, for the S-CSCF and the PN alike.
//
// It is pure. A proxy gives an Order to whoever may have the dialog, and routes by the Finding, whatever
// the URI says. The Order of a REFER also notes in the dialog who has been referred to it.
//
// Invariants:
//   - Only its parties and somebody whom they referred replace a dialog. The network's own Replaces
//     is taken for true, since the first proxy has checked that of a user's REFER.
//   - A user's REFER goes on with Replaces only for a confirmed dialog of that user. Otherwise it
//     becomes a blind transfer.
//
// Failure mode: a dialog whose proxy is silent counts as ended.
package replace

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// Query gives an order to an S-CSCF.
var Query = role.Query[Order, Finding]{Name: "replace", Idempotent: true}

const (
	// referralLifetime is how long a transferee has for its INVITE. Its phone may ask the user first.
	referralLifetime = 2 * time.Minute
	// CancelTimeout is how long a REFER waits for the end of the call that rings its target. A phone
	// with one line would refuse the new call until then.
	CancelTimeout = time.Second
	// ByeTimeout is how long a phone has to end a dialog that it has replaced. One that ignores
	// Replaces never does, and would later take that call off hold.
	ByeTimeout = 2 * time.Second
)

// Names are what a proxy knows a party by. Two parties are the same if they share a name.
type Names []string

// The names that are not a user's or a flow's. No identity has a space.
const (
	Gateway = "the gateway" // everybody beyond the gateway between a cluster and its ring
	Anybody = "any party"   // a transferee that the proxy does not know
)

func (n Names) match(other Names) bool {
	return slices.ContainsFunc(n, func(name string) bool { return name != "" && slices.Contains(other, name) })
}

// Order is an INVITE or a REFER with Replaces. Its CBOR keys are on the wire.
type Order struct {
	Dialog     ua.Replaces `cbor:"1,keyasint"`
	Sender     Names       `cbor:"2,keyasint,omitempty"` // none: the IBCF, the media server or an application server
	Refer      bool        `cbor:"3,keyasint,omitempty"`
	Transferee Names       `cbor:"4,keyasint,omitempty"` // of a REFER
	Cancel     bool        `cbor:"5,keyasint,omitempty"` // a call that is Ringing is to end
	Replaced   bool        `cbor:"6,keyasint,omitempty"` // the INVITE has been answered, so the dialog is to end
}

// Verdict is what may become of an Order. Of two, the greater one counts.
type Verdict int

// The verdicts. Their values are on the wire.
const (
	Unknown   Verdict = iota // there is no such dialog, or no longer
	Forbidden                // it is somebody else's
	_
	Pickup  // it rings somebody else, whose groups decide
	Ringing // the sender of the REFER has dialled it, and has no answer yet
	Allowed
)

// Final reports whether no other proxy need be asked.
func (v Verdict) Final() bool { return v >= Pickup }

// Kind is what is at one end of a dialog.
type Kind int

// The kinds. Their values are on the wire.
const (
	Other  Kind = iota // it is reached by its identity
	Phone              // of a user
	Trunk              // an outside party, at the IBCF
	Media              // a room, a mailbox or an attendant
	Beyond             // beyond the gateway
)

// Finding is the answer to an Order. Its CBOR keys are on the wire.
type Finding struct {
	Verdict Verdict `cbor:"1,keyasint,omitempty"`
	// Identity is that of the party that stays, or for Ringing what was dialled. For Pickup it is the IMPI that rings.
	Identity string `cbor:"2,keyasint,omitempty"`
	Withheld bool   `cbor:"3,keyasint,omitempty"` // the transferee must not learn it
	Kind     Kind   `cbor:"4,keyasint,omitempty"`
	Binding  uint64 `cbor:"5,keyasint,omitempty"` // of a cluster's phone
	Flow     []byte `cbor:"6,keyasint,omitempty"` // in a ring, with the Contact
	Contact  string `cbor:"7,keyasint,omitempty"`
}

// Or returns the finding that counts.
func (f Finding) Or(other Finding) Finding {
	if other.Verdict > f.Verdict {
		return other
	}
	return f
}

// Joined returns the party of a confirmed dialog, as reach.Call.Judge takes it.
func (f Finding) Joined() string {
	if f.Verdict != Allowed {
		return ""
	}
	return f.Identity
}

// Referral is whom a party has last referred to a dialog. Its CBOR keys are stored.
type Referral struct {
	Transferee Names `cbor:"1,keyasint,omitempty"`
	Until      int64 `cbor:"2,keyasint,omitempty"` // Unix time
}

// Dialog is what a proxy has of the dialog of an Order. The party that is replaced has the from-tag.
type Dialog struct {
	Replaced, Peer Names
	Early          bool
	Dialled        bool // the party that is replaced is the caller
	Referral       Referral
}

// Decide returns the verdict of a proxy that serves the party that is replaced.
func (o Order) Decide(d Dialog, now time.Time) Verdict {
	network, own := len(o.Sender) == 0, o.Sender.match(d.Replaced)
	switch {
	case d.Early && network:
		return Unknown
	case d.Early && d.Dialled && own && o.Refer:
		return Ringing
	case d.Early && d.Dialled && own: // a phone refuses it (RFC 3891 §3)
		return Unknown
	case d.Early && !d.Dialled && !o.Refer:
		return Pickup
	case d.Early:
		return Forbidden
	case network, own, !o.Refer && (o.Sender.match(d.Peer) || d.Referral.admits(o.Sender, now)):
		return Allowed
	}
	return Forbidden
}

func (r Referral) admits(sender Names, now time.Time) bool {
	return now.Unix() <= r.Until && (slices.Contains(r.Transferee, Anybody) || sender.match(r.Transferee))
}

// Ends reports whether the order ends a dialog with that verdict.
func (o Order) Ends(v Verdict) bool { return v == Ringing && o.Cancel || v == Allowed && o.Replaced }

// Answered returns the order that follows the answer to an INVITE with Replaces.
func Answered(invite *sipmsg.Message) Order {
	dialog, _ := ua.ReplacesOf(invite)
	return Order{Dialog: dialog, Replaced: true}
}

// Referral returns what a dialog keeps after a REFER that is Allowed. An application server that
// passes a user's REFER on does not widen it.
func (o Order) Referral(last Referral, now time.Time) Referral {
	if len(o.Sender) == 0 && now.Unix() <= last.Until && len(last.Transferee) > 0 {
		return last
	}
	return Referral{o.Transferee, now.Add(referralLifetime).Unix()}
}

// OfInvite returns the order for an INVITE with Replaces, and leaves it only that reading of the header.
func OfInvite(m *sipmsg.Message, sender Names) Order {
	dialog, _ := ua.ReplacesOf(m)
	m.RemoveNamed("Replaces")
	m.AddNamed("Replaces", dialog.String())
	return Order{Dialog: dialog, Sender: sender}
}

// OfRefer returns the order for a REFER; false unless that asks for an INVITE with Replaces.
func OfRefer(m *sipmsg.Message, sender Names) (Order, bool) {
	referral, refusal := ua.ParseRefer(m)
	return Order{Dialog: ua.ParseReplaces(referral.Replaces), Sender: sender, Refer: true}, refusal == 0 && referral.Replaces != ""
}

// Written returns the URI in the Refer-To of a REFER, without its headers.
func Written(refer *sipmsg.Message) string {
	referral, _ := ua.ParseRefer(refer)
	return referral.Target
}

// Retarget gives a user's REFER another URI, for a transferee that does not know Replaces. The
// headers of the URI stay only if its dialog is to be replaced.
func (f Finding) Retarget(refer *sipmsg.Message, uri string) {
	value, _ := refer.Value(sipmsg.ReferTo)
	to, _ := sipmsg.ParseNameAddr(value)
	if rest, ok := strings.CutPrefix(uri, "sip:"); ok && sipmsg.IsSIPS(to.URI) {
		uri = "sips:" + rest
	}
	if _, headers, _ := strings.Cut(to.URI, "?"); f.Verdict == Allowed {
		uri += "?" + headers
	}
	to.URI = uri
	refer.Set(sipmsg.ReferTo, to.String())
}

// ServerURI returns a URI of a REFER that names the server by its address, as ours tells: Refer-To, or else
// To, which the transferee has written or was called by. It is "" if both have the domain.
func ServerURI(refer *sipmsg.Message, ours func(sipmsg.URI) bool) string {
	to, _ := refer.To()
	for _, uri := range []string{Written(refer), to.URI} {
		u, _ := sipmsg.ParseURI(uri)
		if _, literal := u.HostPort(); literal && ours(u) {
			return uri
		}
	}
	return ""
}

// AtHostOf writes an identity of a domain with the host and port of another URI. A phone that knows
// only a server's address may be unable to resolve the domain.
func AtHostOf(other, identity, domain string) string {
	u, err := sipmsg.ParseURI(identity)
	at, _ := sipmsg.ParseURI(other)
	if err != nil || !strings.EqualFold(u.Host, domain) || at.Host == "" {
		return identity
	}
	u.Scheme, u.Host, u.Port = at.Scheme, at.Host, at.Port
	if transport, ok := at.Params.Value("transport"); ok {
		u.Params = u.Params.With("transport", transport)
	}
	return u.String()
}
