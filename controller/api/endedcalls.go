package api

import (
	"cmp"
	"context"
	"strings"
)

// EndedCall is a call with the records of its legs. Its own record has the id, the caller and the
// numbers of the first leg, the callee and the outcome of the last answered one, and the worst audio.
type EndedCall struct {
	CallRecord
	Missed     bool         `json:"missed"`                // it came from a trunk or went to a user, and no person answered
	InProgress bool         `json:"in_progress,omitempty"` // a further leg has not ended
	TakenBy    string       `json:"taken_by,omitempty"`    // the user who answered for another number: after a ring group, a pickup or a forwarding
	Legs       []CallRecord `json:"legs"`
}

// EndedCalls is CallRecords with ByCall.
func (c *Client) EndedCalls(ctx context.Context, q CallRecordQuery) (CallRecordPage, error) {
	q.ByCall = true
	return c.CallRecords(ctx, q)
}

// Called returns the number or the URI that the caller has dialled.
func (r CallRecord) Called() string {
	switch {
	case r.Dialled != "" && (r.TrunkIn != "" || !strings.Contains(r.To, ":"+r.Dialled)):
		return r.Dialled
	case r.Caller == "" && r.Half == "orig": // a web call, which the PBX may have passed on
		return cmp.Or(r.Callee, r.To)
	}
	return r.To
}

// Result returns the outcome, or the machine that has answered.
func (r CallRecord) Result() string { return cmp.Or(r.machine(), r.Outcome) }

// MessageNotSaved is the Reason (RFC 3326) of a call whose mailbox could not store a message.
const MessageNotSaved = `Q.850;cause=47;text="message not saved"`

// machine is AnsweredBy, and tells a mailbox that has failed from one that may have a message.
func (r CallRecord) machine() string {
	if r.Reason == MessageNotSaved {
		return "mailbox failed"
	}
	return r.AnsweredBy
}

// Result returns the outcome of the whole call.
func (c EndedCall) Result() string {
	switch {
	case c.InProgress:
		return "in progress"
	case c.Missed:
		return strings.TrimSuffix("missed, "+c.machine(), ", ")
	case c.TakenBy != "" && c.Outcome == "answered":
		return "answered by " + c.TakenBy
	}
	return c.CallRecord.Result()
}

// Details returns the legs, unless the call's own line says all.
func (c EndedCall) Details() []CallRecord {
	direct := c.Target() == c.Called() || c.TrunkIn == "" && (c.TrunkOut != "" || strings.Contains(c.Target(), ":"+c.Dialled+"@"))
	if code := c.TrunkIn == "" && strings.HasPrefix(c.Dialled, "*") && c.TakenBy == ""; len(c.Legs) == 1 && !c.InProgress && (direct || code) {
		return nil
	}
	return c.Legs
}

// Target returns whom a leg has reached, or has tried to.
func (r CallRecord) Target() string {
	if r.AnsweredBy != "" || strings.HasPrefix(r.Callee, "sip:media@") { // a ring's media server
		return r.To
	}
	return cmp.Or(r.Callee, r.To)
}

// Kind returns the word for a leg below its call: transfer or leg.
func (r CallRecord) Kind() string {
	if r.Transfer || r.LegReason == "transfer" {
		return "transfer"
	}
	return "leg"
}

// Answerer returns the number that talks to the caller, or mailbox or attendant; "" before the answer.
func (c Call) Answerer() string {
	if c.State != "confirmed" {
		return ""
	}
	return cmp.Or(c.AnsweredBy, Number(cmp.Or(c.Callee, c.To)))
}

// Number returns the number or the name in a party's URI, as a person would dial it.
func Number(uri string) string {
	for _, prefix := range []string{"sip:", "sips:", "tel:", "conf="} { // the last is a room's (RFC 4240 §5)
		uri = strings.TrimPrefix(uri, prefix)
	}
	if i := strings.IndexAny(uri, "@;"); i > 0 {
		return uri[:i]
	}
	return uri
}
