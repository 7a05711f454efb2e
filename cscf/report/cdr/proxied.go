package cdr

import (
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// The S-CSCF and the PN each keep their own table of calls. What a record says of a call is decided here.

// maxReason is how many bytes of a Reason a record has.
const maxReason = 128

// Proxied is what a proxy knows of an INVITE. Its texts have passed Clip.
type Proxied struct {
	ID, CallID, From, To string
	Caller, Half         string
	Dialled              string // if To no longer has it
	Start                time.Time
	Status               int
	Emergency            bool
	Leg                  private.Leg
	Workers              []string
	Epoch                uint64

	// TrunkIn is as in the INVITE's private.Trunk, and TrunkOut as in the response's.
	TrunkIn, TrunkOut     string
	NumbersIn, NumbersOut Numbers

	// Answer is zero without a 2xx, and then the rest does not count.
	Answer             time.Time
	Callee, AnsweredBy string
	AfterRinging       bool
}

// Record returns the record of an INVITE, which Close completes.
func (p Proxied) Record() Record {
	r := Record{
		ID: p.ID, CallID: p.CallID, From: p.From, To: p.To, Caller: p.Caller, Half: p.Half, Dialled: p.Dialled, Start: p.Start, Status: p.Status,
		Emergency: p.Emergency, Workers: p.Workers, Epoch: p.Epoch, TrunkIn: p.TrunkIn, TrunkOut: p.TrunkOut,
	}
	if name, transferred := strings.CutSuffix(p.TrunkIn, private.Outgoing); transferred {
		r.TrunkIn, r.TrunkOut = "", name
	}
	r.SetLeg(p.Leg)
	r.SetNumbers(p.NumbersIn, p.NumbersOut)
	if !p.Answer.IsZero() {
		r.Answer, r.Callee, r.AnsweredBy, r.AfterRinging = p.Answer, p.Callee, p.AnsweredBy, p.AfterRinging
	}
	return r
}

// Ending is how a call ends.
type Ending struct {
	At      time.Time
	By      string // Caller, Callee or Network; "" for a final response
	Outcome string
	Reason  string
}

// Rejection is how a final response other than 2xx ends a call. m has the Reason, or is nil.
func Rejection(status int, m *sipmsg.Message, now time.Time) Ending {
	e := Ending{At: now, Outcome: Refused, Reason: ReasonOf(m)}
	if status == 487 {
		e.Outcome = Cancelled
	}
	return e
}

// Bye is how a party's BYE ends a call.
func Bye(m *sipmsg.Message, ofCallee bool, now time.Time) Ending {
	e := Ending{At: now, By: Caller, Outcome: Answered, Reason: ReasonOf(m)}
	if ofCallee {
		e.By = Callee
	}
	return e
}

// ReasonOf returns the Reason of a message (RFC 3326).
func ReasonOf(m *sipmsg.Message) string {
	if m == nil {
		return ""
	}
	v, _ := m.Value(sipmsg.ReasonHeader)
	return Clip(v[:min(len(v), maxReason)])
}

// Close returns the record with its end.
func (r Record) Close(e Ending) Record {
	r.End, r.EndedBy, r.Outcome, r.Reason = e.At, e.By, e.Outcome, e.Reason
	if !r.Answer.IsZero() {
		r.Duration = Seconds(e.At.Sub(r.Answer))
	}
	return r
}

// Repeated reports whether a caller answers a status with the same INVITE and what was missing, so that no record is due.
func Repeated(status int) bool { return status == 401 || status == 407 || status == 422 }

// Diverted splits the record of a call that a user has diverted over a trunk into the caller's, and
// that user's leg to the target.
func (r Record) Diverted(by, target, trunk string) (caller, leg Record) {
	leg = r
	leg.ID, leg.Half, leg.Caller, leg.To, leg.TrunkIn, leg.TrunkOut = NewID(), "term", Clip(by), Clip(target), "", trunk
	leg.Dialled, leg.TrunkInFrom, leg.TrunkInTo, leg.Transfer = "", "", "", false
	leg.SetLeg(private.Leg{ICID: r.ICID, Parent: r.ID, Reason: private.Diversion})
	r.TrunkOut, r.TrunkOutFrom, r.TrunkOutTo = "", "", ""
	return r, leg
}
