package scscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/token"
	"bellwether/ha"
)

// A call record is due for each INVITE that a half here serves, unless the other
// half writes it: the caller's S-CSCF does, and that of the called user only
// where no S-CSCF was before it. It is a record in the store, put before the end
// of its dialogs is, until it has been written to a file; so who takes over
// writes what was not written, and what was written twice has the same id.

const (
	billPrefix = "cdr/"
	billKept   = 7 * 24 * time.Hour // of a record that no file takes
	billGrace  = time.Hour          // a set with a record due is stored so much longer than it lives
	maxReason  = 128                // bytes kept of a Reason
	maxWorkers = 8
)

// farewell is how an answered call ends.
type farewell struct {
	at      time.Time
	by      string // cdr.Caller, cdr.Callee, cdr.Network
	outcome string
	reason  string
}

// leaves reads a BYE.
func leaves(m *sipmsg.Message, answerer bool, now time.Time) *farewell {
	f := &farewell{at: now, by: cdr.Caller, outcome: cdr.Answered, reason: reasonOf(m)}
	if answerer {
		f.by = cdr.Callee
	}
	return f
}

// reasonOf is the Reason of a message (RFC 3326).
func reasonOf(m *sipmsg.Message) string {
	if m == nil {
		return ""
	}
	v, _ := m.Value(sipmsg.ReasonHeader)
	return text(v[:min(len(v), maxReason)])
}

// due makes a record due for an INVITE, if this half writes it.
func (l *dialogs) due(e *dialogSet, m *sipmsg.Message, half string) {
	if l.c.cfg.Charge == nil || e.Bill != "" || half == Terminating && l.c.viaSCSCF(m) {
		return
	}
	number, _ := m.CSeq()
	e.Bill, e.BillHalf = cdr.ID(m.CallID(), m.FromTag(), number), half
	e.Answerer, e.Workers = "", nil
	l.serves(e)
}

// serves notes which worker serves the billed half now.
func (l *dialogs) serves(e *dialogSet) (worker string, epoch uint64) {
	g, _ := l.c.core.State().Group(l.c.cfg.Group)
	if n := len(e.Workers); g.Serving != "" && n < maxWorkers && (n == 0 || e.Workers[n-1] != g.Serving) {
		e.Workers = append(slices.Clip(e.Workers), g.Serving)
	}
	return g.Serving, g.Epoch
}

// viaSCSCF reports whether an S-CSCF of the cluster is in the route set already.
func (c *CSCF) viaSCSCF(m *sipmsg.Message) bool {
	for v := range m.Elements(sipmsg.RecordRoute) {
		a, err := sipmsg.ParseNameAddr(v)
		if err != nil {
			continue
		}
		u, err := sipmsg.ParseURI(a.URI)
		if err != nil {
			continue
		}
		if t, ok := c.cfg.Sealer.Open(u.User); ok && t.Mode == token.Dialog {
			return true
		}
	}
	return false
}

// answered notes the first 2xx to an INVITE.
func (e *dialogSet) answered(m *sipmsg.Message, now time.Time) {
	if !e.Answered.IsZero() {
		return
	}
	e.Answered, e.unacked = now, true
	by, _ := asserted(m)
	e.Answerer = text(by)
}

// refused writes the record of a call that a final response other than 2xx
// ended; m is nil for one of our own.
func (l *dialogs) refused(e *dialogSet, half string, status int, m *sipmsg.Message, now time.Time) {
	if e.Bill == "" || half != e.BillHalf || !e.Answered.IsZero() {
		return
	}
	switch status {
	case 401, 407, 422: // the caller tries again with what was missing
		e.Bill = ""
		return
	}
	outcome := cdr.Refused
	if status == 487 {
		outcome = cdr.Cancelled
	}
	l.bill(e, status, farewell{at: now, outcome: outcome, reason: reasonOf(m)})
}

// parted writes the record of a call that a BYE ended.
func (l *dialogs) parted(e *dialogSet) {
	f := *e.left
	e.left = nil
	if !e.Answered.IsZero() {
		l.bill(e, 200, f)
	}
}

// expired writes the record of a call whose end was never heard.
func (l *dialogs) expired(e *dialogSet, now time.Time) {
	switch {
	case e.Bill == "" || e.left != nil:
	case e.Answered.IsZero():
		l.bill(e, 408, farewell{at: now, by: cdr.Network, outcome: cdr.Refused})
	case e.unacked:
		l.bill(e, 200, farewell{at: e.Answered, by: cdr.Network, outcome: cdr.Expired, reason: "no ACK"})
	default:
		at := e.Heard.Add(dialogLife)
		if !e.Deadline.IsZero() {
			at = e.Deadline
		}
		if at.After(now) {
			at = now
		}
		l.bill(e, 200, farewell{at: at, by: cdr.Network, outcome: cdr.Expired})
	}
}

// bill writes the record that is due. The set is to be settled next.
func (l *dialogs) bill(e *dialogSet, status int, f farewell) {
	if e.Bill == "" {
		return
	}
	_, epoch := l.serves(e)
	r := cdr.Record{
		ID: e.Bill, CallID: e.CallID, From: e.From, To: e.Called, Caller: e.By, Callee: e.Answerer, Half: e.BillHalf,
		Start: e.Started, Answer: e.Answered, End: f.at, Status: status,
		Outcome: f.outcome, EndedBy: f.by, Reason: f.reason, Workers: e.Workers, Epoch: epoch,
	}
	if !e.Answered.IsZero() {
		r.Duration = max(0, f.at.Sub(e.Answered).Round(time.Millisecond).Seconds())
	}
	e.Bill = ""
	l.c.record(r)
}

// record stores a call record until a file has it.
func (c *CSCF) record(r cdr.Record) {
	value, err := r.Encode()
	if err != nil {
		c.log.Error("store a call record", "call", r.CallID, "err", err)
		return
	}
	c.store.Put(c.cfg.Group, billPrefix+r.ID, value, r.End.Add(billKept), func(err error) {
		if err != nil && c.quiet() {
			c.log.Error("store a call record", "call", r.CallID, "err", err)
		}
		if err == nil {
			c.charge(r)
		}
	})
}

// charge gives a call record to those who write it to a file.
func (c *CSCF) charge(r cdr.Record) {
	if c.stopped.Load() || c.cfg.Charge == nil {
		return // whoever serves the group now finds it in the store
	}
	c.cfg.Charge(r, func() bool { return !c.stopped.Load() }, func() {
		if !c.stopped.Load() {
			c.store.Delete(c.cfg.Group, billPrefix+r.ID, nil)
		}
	})
}

// loadBill takes a call record from the store that no file may have yet.
func (c *CSCF) loadBill(r ha.Record) error {
	rec, err := cdr.Decode(r.Value)
	if err != nil {
		return err
	}
	if strings.TrimPrefix(r.Key, billPrefix) != rec.ID {
		return cdr.ErrRecord
	}
	c.charge(rec)
	return nil
}
