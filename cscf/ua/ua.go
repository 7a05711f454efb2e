// Package ua is the core of a SIP user agent. A [Session] is one INVITE session, as caller or
// callee: offer and answer (RFC 3264), reliable provisional responses (RFC 3262), UPDATE
// (RFC 3311), session timers (RFC 4028), glare, digest challenges, the connected party
// (RFC 4916, RFC 5876), and both sides of REFER (RFC 3515).
// A back-to-back user agent, which passes most of these from end to end, uses the
// same rules without a Session.
//
// It has no sockets, goroutines or clocks, and does not read SDP: its effects go through
// [Transport], [Media] and the functions of [Config].
//
// Invariants:
//   - At most one offer is open.
//   - Every 2xx to an INVITE is acknowledged, and every confirmed dialog gets or sends a BYE.
//   - Config.Save is called before a message that depends on the change is sent.
//
// Failure modes: a peer that does not acknowledge, refresh or accept new media gets a BYE, and
// Config.Ended has the cause.
package ua

import (
	"errors"
	"net/netip"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// Transport is the transaction layer and the timers below a Session. No method blocks, and
// each callback runs later, in turn with the session's other events.
type Transport interface {
	After(d time.Duration, fn func()) (stop func())
	// Send sends a request, and does not change it. respond, unless nil, gets the responses;
	// for an INVITE every 2xx. Only a restored callee also sends a response this way.
	Send(m *sipmsg.Message, respond func(dialog.Response))
}

// Description is the peer's session description.
type Description struct {
	SDP     []byte          // the body, or its part of a multipart body
	Message *sipmsg.Message // that carried it
	Source  netip.Addr      // of that message
}

// Media makes and takes the session descriptions. A method that fails changes nothing.
type Media interface {
	Offer() ([]byte, error)
	Answer(offer Description) ([]byte, error)
	SetAnswer(answer Description) error
}

// ErrPending, from Media.Offer or Media.Answer, puts a negotiation off, as glare does.
var ErrPending = errors.New("another offer is open")

// Config connects a Session to its owner. Any function may be nil. Those from Progress on may
// call the Session.
type Config struct {
	Account   dialog.Account
	Transport Transport
	Media     Media
	Allow     string // the methods that Request takes, as in "INFO, MESSAGE"
	Supported string // the option tags that the owner adds

	// Save stores Session.State. It calls saved, unless that is nil, once that is done or has failed.
	Save func(saved func())
	// Edit completes each request but ACK and CANCEL, and each 1xx and 2xx that has a Contact.
	Edit func(m *sipmsg.Message)
	// Fallback returns another offer for a callee that has refused so many, or nil to give up.
	Fallback func(refusals int) []byte

	// Progress gets a caller's provisional responses. Whether early media is heard is the owner's choice.
	Progress func(r dialog.Response)
	// Retried reports that the caller's early dialogs have ended, and the INVITE is sent again.
	Retried func()
	// Answered gets a caller's 2xx, and has to call Session.Acknowledge, at once or later.
	Answered func(r dialog.Response)
	// Established reports the ACK of the first INVITE.
	Established func()
	// Negotiated follows each later offer that was answered.
	Negotiated func()
	// Identified reports that an UPDATE, a re-INVITE or the 2xx to one has changed Session.Party.
	Identified func(*sipmsg.Message)
	// Request answers a request with a method of Allow.
	Request func(r dialog.Request)
	// Refer returns the status for a REFER. After 202, Session.Notify is due.
	Refer func(r Referral) (status int)
	// Referred gets the result of Session.Refer, unless the session ends first.
	Referred func(err error)
	// Ended reports an end other than by Session.Hangup.
	Ended func(e End)
	// Closed reports, once, that Session.Closed has become true.
	Closed func()
}

// Cause is why a session has ended, in words for a log.
type Cause string

// The causes.
const (
	Refused        Cause = "the INVITE was refused"
	PeerLeft       Cause = "the peer hung up"
	NoACK          Cause = "no ACK"
	NoOffer        Cause = "no offer can be made"
	BadAnswer      Cause = "the answer is not usable"
	ReinviteFailed Cause = "the peer did not accept the new media"
	Expired        Cause = "the session has expired"
)

// End is the end of a session.
type End struct {
	Cause  Cause
	Status int    // of the response that ended it, or the one that fits the cause
	Reason string // that response's phrase and Warning, or the error of Media; may be empty
}

// Phase is the progress of a session. Its values are stored.
type Phase uint8

// The phases.
const (
	Early    Phase = iota // the first INVITE has no final response
	Answered              // its 2xx has no ACK
	Established
	Ended
)

// State is what another node needs to continue a session. Its CBOR keys are stored.
type State struct {
	Dialog    dialog.Dialog `cbor:"1,keyasint"`
	Phase     Phase         `cbor:"2,keyasint,omitempty"`
	Caller    bool          `cbor:"3,keyasint,omitempty"` // we have sent the first INVITE
	Timer     Timer         `cbor:"4,keyasint,omitzero"`
	Referring bool          `cbor:"5,keyasint,omitempty"` // the peer carries out our REFER
	Party     Party         `cbor:"9,keyasint,omitzero"`
	NotifyDue Outcome       `cbor:"10,keyasint,omitzero"`  // the last NOTIFY for the peer's REFER, until its response
	Inviting  uint32        `cbor:"11,keyasint,omitempty"` // the CSeq of our re-INVITE, until its final response
	ACKs      []uint32      `cbor:"12,keyasint,omitempty"` // the CSeqs of our INVITEs whose ACK the peer may lack

	// Of a callee.
	Branch    string `cbor:"6,keyasint,omitempty"` // of the first INVITE
	Success   []byte `cbor:"7,keyasint,omitempty"` // its 2xx, or that to a re-INVITE, until the ACK
	LateOffer bool   `cbor:"8,keyasint,omitempty"` // that ACK has the answer
}
