package sms

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/sms/pdu"
)

// The limits of the time for which a text waits. The default is the maximum.
const (
	MinValidity = time.Minute
	MaxValidity = 7 * 24 * time.Hour
)

// Envelope is a submission without its content.
type Envelope struct {
	From     Sender
	To       Recipient
	At       time.Time
	Validity time.Duration

	key    string // see repeatKey
	report []byte
}

// Text returns the change that submits a text; nil if that has more than pdu.MaxParts.
func (e Envelope) Text(st *state.State, text string) *state.SMSChange {
	if parts := pdu.Split(text, byte(st.LastSMS())); parts != nil {
		return e.submit(parts...)
	}
	return nil
}

func (e Envelope) submit(parts ...pdu.Content) *state.SMSChange {
	until := e.At.Add(min(max(cmp.Or(e.Validity, MaxValidity), MinValidity), MaxValidity))
	change := new(state.SMSChange)
	for _, content := range parts {
		deliver, part := pdu.Deliver{From: pdu.NewAddress(e.From.Address), At: e.At, Reported: e.report != nil, Content: content}, content.Part()
		change.Submit = append(change.Submit, state.SMS{
			Queue: e.To.Queue, Sender: e.From.IMPI, From: e.From.URI, To: e.To.URI, At: e.At.Unix(), Until: until.Unix(),
			Key: e.key, TPDU: deliver.Encode(), Report: e.report, Part: part.Number, Parts: part.Of,
		})
	}
	return change
}

// repeatKey identifies a submission by what its repeats have in common.
func repeatKey(fields ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%x", fields)))
}

var statuses = map[state.SMSOutcome]pdu.Status{state.SMSDelivered: pdu.Received, state.SMSExpired: pdu.Expired, state.SMSRejected: pdu.RemoteError, cancelled: pdu.Deleted}

// conclude returns the change that ends some messages, with the status reports that are wanted.
func conclude(messages []*state.SMS, outcome state.SMSOutcome, now time.Time) *state.SMSChange {
	change := new(state.SMSChange)
	for _, m := range messages {
		end := state.SMSEnd{ID: m.ID, Outcome: outcome, At: now.Unix()}
		if m.Report != nil {
			end.Report, end.ReportUntil = pdu.EndReport(m.Report, statuses[outcome], now), now.Add(MaxValidity).Unix()
		}
		change.End = append(change.End, end)
	}
	return change
}
