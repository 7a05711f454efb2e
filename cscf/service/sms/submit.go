package sms

import (
	"errors"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	maxCommitting = 1024
	// reportDelay keeps a report, which another shard sends, behind the 202.
	reportDelay = 20 * time.Millisecond
)

// refusalEvents are the counters of the causes.
var refusalEvents = map[pdu.Cause]string{
	pdu.UnassignedNumber:     "sms_unknown_number",
	pdu.DestinationOutOfUse:  "sms_recipient_full",
	pdu.ResourcesUnavailable: "sms_sender_full",
	pdu.Congestion:           "sms_centre_full",
	pdu.NetworkOutOfOrder:    "sms_not_upgraded",
	pdu.TemporaryFailure:     "sms_not_stored",
	pdu.NotImplemented:       "sms_command",
	pdu.IncorrectMessage:     "sms_malformed_tpdu",
	pdu.InvalidMandatory:     "sms_malformed_rp",
	pdu.UnknownType:          "sms_unknown_type",
}

var limitCauses = map[string]pdu.Cause{
	state.SMSRecipientFull: pdu.DestinationOutOfUse, state.SMSSenderFull: pdu.ResourcesUnavailable, state.SMSCentreFull: pdu.Congestion,
}

// refusal counts an error, and returns its cause.
func (c *Centre) refusal(err error) pdu.Cause {
	cause := pdu.TemporaryFailure
	if own, ok := errors.AsType[pdu.Cause](err); ok {
		cause = own
	} else if limit, ok := errors.AsType[*state.Error](err); ok && limitCauses[limit.Text] != 0 {
		cause = limitCauses[limit.Text]
	} else if ok && limit.Code == state.Unsupported {
		cause = pdu.NetworkOutOfOrder
	}
	c.cfg.Count(refusalEvents[cause])
	return cause
}

// IsRelay reports whether a request carries a message of the relay layer.
func IsRelay(m *sipmsg.Message) bool {
	if m.Method() != "MESSAGE" {
		return false
	}
	value, _ := m.Value(sipmsg.ContentType)
	kind, _, _ := strings.Cut(value, ";")
	return strings.EqualFold(strings.TrimSpace(kind), pdu.ContentType)
}

// IsAnswer reports whether a request is a handset's answer to a delivery of ours, which is
// of no use to an outside centre.
func (c *Centre) IsAnswer(m *sipmsg.Message) bool {
	if !IsRelay(m) {
		return false
	}
	rp, _ := pdu.ParseRP(m.Body())
	id, _ := repliesTo(m)
	return (rp.Type == pdu.Ack || rp.Type == pdu.Error) && (id != 0 || m.RequestURI() == c.uri())
}

// Relay serves a request that IsRelay, of the user with a canonical identity.
func (c *Centre) Relay(r *transaction.Request, identity string) {
	from, body := c.directory().Sender(identity), r.Message.Body()
	phones := c.cfg.Phones(from.IMPI)
	rp, err := pdu.ParseRP(body)
	report := func(body []byte, err error) {
		if err != nil {
			body = pdu.RPError(rp.Reference, c.refusal(err))
		}
		m := c.relay(origin(phones, r.Message), 0, body)
		m.AddNamed(inReplyTo, r.Message.CallID())
		r.Reply(202, "", nil)
		c.cfg.After(reportDelay, func() { c.send(m, func(int) {}) }) // without it, the handset asks again
	}
	switch {
	case len(body) < pdu.HeaderSize:
		c.cfg.Count("sms_too_short")
		r.Reply(400, "Short Message Too Short", nil)
	case rp.Type == pdu.Ack, rp.Type == pdu.Error:
		c.answered(r, from.IMPI, rp)
	case len(phones) == 0:
		r.Reply(403, "Not Registered", nil)
	case err != nil:
		report(nil, err)
	case rp.Type == pdu.MemoryAvailable:
		report(pdu.RPAck(rp.Reference), nil)
		c.alert(from.IMPI)
	default:
		c.submit(r, from, rp.TPDU, func(at time.Time, err error) { report(pdu.SubmitReport(rp.Reference, at), err) })
	}
}

func (c *Centre) submit(r *transaction.Request, from Sender, tpdu []byte, done func(at time.Time, err error)) {
	now := time.Now()
	s, err := pdu.ParseSubmit(tpdu, now)
	if err != nil {
		done(now, err)
		return
	}
	to, ok := c.directory().Dialled(s.To.String())
	if !ok {
		done(now, pdu.UnassignedNumber)
		return
	}
	e := Envelope{From: from, To: to, At: now, Validity: s.Validity, key: repeatKey(from.IMPI, s.Reference, s.To.String(), s.Length, s.Data)}
	if s.WantsReport {
		e.report = s.BeginReport(now)
	}
	c.commit(r, e.submit(s.Content), done)
}

// commit stores a submission, and calls done in the shard of r. at is the time stamp, which a
// repeat shares with its original.
func (c *Centre) commit(r *transaction.Request, change *state.SMSChange, done func(at time.Time, err error)) {
	before, at := c.cfg.State(), time.Unix(change.Submit[0].At, 0)
	if c.committing.Load() >= maxCommitting {
		done(at, pdu.Congestion)
		return
	}
	c.committing.Add(1)
	hss.Await(r.Layer().Env().Post,
		func(reply func(state.Result, error)) {
			c.cfg.Propose(state.Command{SMS: change}, func(result state.Result, err error) {
				c.committing.Add(-1)
				reply(result, err)
			})
		},
		func(result state.Result, err error) {
			if original := before.SMS(uint64(result.N)); original != nil {
				c.cfg.Count("sms_duplicate")
				at = time.Unix(original.At, 0)
			} else if err == nil {
				c.cfg.Count("sms_accepted")
			}
			done(at, err)
		})
}
