package call

import (
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/protocol"
)

// Missed returns why the call that ended with r did not end with a person, as api.MissedCall.Cause,
// or "" if it did.
func (c *Call) Missed(r cdr.Record) (cause string) {
	switch {
	case c.endsWithPerson():
		return ""
	case c.Answerer == Mailbox:
		return api.MissedVoicemail
	case c.Answerer == Queue && !c.Unconfirmed && r.EndedBy == cdr.Callee:
		return api.MissedUnanswered
	case r.Outcome == cdr.Answered:
		return api.MissedAbandoned
	case c.Closed:
		return api.MissedClosed
	case r.Outcome == cdr.Cancelled && (r.Status == 487 || r.Status == 408):
		return api.MissedAbandoned
	case c.declined && (r.Status == 486 || r.Status == 600):
		return api.MissedUnanswered
	case r.Status == 486, r.Status == 600:
		return api.MissedBusy
	case r.Status == 408, r.Status == 480, r.Status == 487, r.Status == 603:
		return api.MissedUnanswered
	}
	return api.MissedFailed
}

// UnansweredText returns what the visitor has written since the agent's last line, cut to the
// length of a message that a visitor leaves.
func (c *Call) UnansweredText() string {
	const limit = 2000 // characters
	var lines []string
	for _, o := range slices.Concat(c.Unanswered, c.Outbox) {
		if o.Type == protocol.Text {
			lines = append(lines, o.Body)
		}
	}
	text := []rune(strings.Join(lines, "\n"))
	return string(text[:min(len(text), limit)])
}
