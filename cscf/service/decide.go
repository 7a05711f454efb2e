// Package service decides what a user's services do with a call, and carries that out, for the
// S-CSCF and the PN alike.
//
// Decide is pure. A Call applies its decisions to a transaction.Request. Neither knows where a
// user's record, the phones or the media server are; the proxy does.
//
// Invariants: a call is diverted once, also across a failover. The phones ring until the new
// target has answered, and so also if it does not.
//
// Failure modes: if the media server refuses or is silent, the caller gets the callee's
// refusal, or 480.
package service

import (
	"cmp"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
)

// User is the served user: the caller for Dialled, else the callee.
type User struct {
	Identity string // that has the record
	Domain   string // of the home network
	state.UserServices
}

// Event is what has happened to a call.
type Event int

// The events.
const (
	Dialled Event = iota + 1 // by the user
	Offered                  // to the user, before a phone rings
	Busy
	NoAnswer
	Unreachable
)

// causes are those of RFC 4458 §2.2.
var causes = map[Event]int{Busy: 486, NoAnswer: 408, Unreachable: 480}

// Cause is that of a diversion after the event; 302 stands for an unconditional one.
func (e Event) Cause() int { return cmp.Or(causes[e], 302) }

// EventOf returns what a final response of the phones says about their user; 0 if nothing.
func EventOf(status int) Event {
	switch status {
	case 486, 600, 603:
		return Busy
	case 408:
		return NoAnswer
	case 480, 488, 606: // their edge has offered them all that the relay can convert
		return Unreachable
	}
	return 0
}

// CallerMayCure reports whether a refusal is of an offer that a phone may repeat with plain RTP/AVP.
// Only the caller gives SRTP up, so it gets that refusal, and no service follows.
func CallerMayCure(invite *sipmsg.Message, status int) bool {
	if status != 488 && status != 606 || invite == nil || private.TrunkOf(invite).Name != "" {
		return false
	}
	for line := range sdp.Lines(string(sdp.Body(invite))) {
		if f := strings.Fields(line); len(f) > 2 && f[0] == "m=audio" {
			return f[2] != "RTP/AVP"
		}
	}
	return false
}

// Decision says how a call goes on. The zero value is as without services.
type Decision struct {
	// RingTime has the phones ring, with NoAnswer after that time, and with their refusal as an event.
	RingTime time.Duration

	Target   string // the new Request-URI
	Assert   string // the identity that Target gets in place of the caller's
	Withhold bool   // Target gets none
}

// Decide applies a user's services to an initial request.
func Decide(u User, m *sipmsg.Message, e Event) Decision {
	switch {
	case m.Method() != "INVITE":
	case e == Dialled:
		if feature := featureOf(m.RequestURI()); feature != nil {
			return feature(u)
		}
	case e == Offered && u.Attendant:
		return Decision{Target: AttendantURI(u.Domain, u.Identity)}
	case !u.Mailbox() || forOnePhone(m) || RejectsMailbox(m):
	case e == Offered:
		return Decision{RingTime: u.RingTime()}
	case causes[e] != 0: // the mailbox would show the caller to the callee
		return Decision{Target: DepositURI(u.Domain, u.Identity, causes[e]), Withhold: Anonymous(m)}
	}
	return Decision{}
}

// forOnePhone reports whether an INVITE is for one dialog or one phone (RFC 5627).
func forOnePhone(m *sipmsg.Message) bool {
	return ReplacesDialog(m) || strings.Contains(m.RequestURI(), ";gr=")
}

// ReplacesDialog reports whether an INVITE has Replaces. A phone refuses one that names none of its
// dialogs (RFC 3891 §3).
func ReplacesDialog(m *sipmsg.Message) bool {
	for range m.Named("Replaces") {
		return true
	}
	return false
}

// RejectsMailbox reports whether the caller wants no voicemail (RFC 3841 §9.2, RFC 4596 §3.8).
func RejectsMailbox(m *sipmsg.Message) bool {
	for v := range m.Named("Reject-Contact") {
		if strings.Contains(v, "msg-taker") {
			return true
		}
	}
	return false
}

// RejectMailbox makes RejectsMailbox true.
func RejectMailbox(m *sipmsg.Message) { m.Add(sipmsg.RejectContact, `*;actor="msg-taker"`) }

// Anonymous reports whether the other party must not learn who has sent a message (RFC 3323).
func Anonymous(m *sipmsg.Message) bool {
	return m.WithholdsIdentity() || m.IsRequest() && AnonymousFrom(m)
}

// AnonymousFrom reports whether the URI in From is an anonymous one. The display name does not count.
func AnonymousFrom(m *sipmsg.Message) bool {
	from, _ := m.From()
	return strings.Contains(strings.ToLower(from.URI), "anonymous@")
}
