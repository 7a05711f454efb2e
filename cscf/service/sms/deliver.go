package sms

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	// ackTimeout is TR1N of TS 24.011. It outlasts the retransmissions of a delivery.
	ackTimeout = 40 * time.Second
	// maxDoublings bounds the time between attempts, at about 11 minutes.
	maxDoublings = 4
	// pause lets a phone finish its registration, and a failover or an election end.
	pause = time.Second
	// maxRejections is how often a phone may refuse a message before that makes way for the next.
	maxRejections = 3
)

// delivery is the progress of a subscriber's next text. Centre.mu guards it.
type delivery struct {
	last       *attempt // nil before the first
	tries      int
	rejections int
	due        time.Time // of the next attempt
	inherited  bool      // a predecessor may have made that attempt
	ending     bool      // an outcome is being committed
	stopTimer  func()
}

// attempt is one MESSAGE to one phone.
type attempt struct {
	messages  []*state.SMS // for a handset, one
	phone     Phone
	open      time.Time // until then, its acknowledgement may come
	untried   bool      // another phone has yet to get the text
	final     bool      // its transaction has ended
	overtaken bool      // its contact was replaced before that
}

// update applies a change, if not nil, to a subscriber's delivery, and makes the attempt that is due.
func (c *Centre) update(impi string, change func(*delivery)) {
	if c.stopped.Load() {
		return
	}
	c.mu.Lock()
	d := c.deliveries[impi]
	if d == nil {
		d = &delivery{stopTimer: func() {}}
		c.deliveries[impi] = d
	}
	if d.stopTimer(); change != nil {
		change(d)
	}
	now := time.Now()
	m := c.next(impi, d, now)
	a := d.last
	if now.Before(d.due) {
		d.stopTimer = c.cfg.After(d.due.Sub(now), func() { c.update(impi, nil) })
	} else if !d.ending {
		delete(c.deliveries, impi)
	}
	c.mu.Unlock()
	if m != nil {
		c.send(m, func(status int) { c.responded(impi, a, status) })
	}
}

// next begins the attempt that is due, and returns its request, or nil.
func (c *Centre) next(impi string, d *delivery, now time.Time) *sipmsg.Message {
	dir := c.directory()
	if d.last != nil && !waits(dir.State, d.last.messages[0].ID) {
		d.last, d.tries, d.rejections, d.due = nil, 0, 0, now
	}
	if d.ending || now.Before(d.due) {
		return nil
	}
	waiting := slices.DeleteFunc(dir.waiting(impi), func(m *state.SMS) bool { return c.expired(m, now, 0) })
	phones := candidates(c.cfg.Phones(impi))
	if len(waiting) == 0 || len(phones) == 0 {
		return nil
	}
	a := &attempt{messages: []*state.SMS{waiting[0]}, phone: phones[d.tries%len(phones)], open: now.Add(ackTimeout), untried: d.tries+1 < len(phones)}
	var m *sipmsg.Message
	if first := waiting[0]; IsHandset(a.phone.Contact) {
		m = c.relay(a.phone, first.ID, pdu.RPData(byte(first.ID), centreNumber, first.TPDU))
	} else if text := nextText(waiting, now); text != nil {
		m, a.messages = text.message(a.phone), text.messages
	} else {
		return nil
	}
	if d.last, d.due = a, now.Add(ackTimeout<<min(d.tries, maxDoublings)); d.inherited {
		d.inherited = false
		return nil
	}
	if d.tries++; d.tries > 1 {
		c.cfg.Count("sms_retried")
	}
	return m
}

func waits(st *state.State, id uint64) bool {
	m := st.SMS(id)
	return m != nil && m.Outcome == ""
}

// alert brings the next attempt forward, since a phone has become ready. It waits for an attempt
// that may yet succeed: the P-CSCF's retransmissions follow a phone to its new contact.
func (c *Centre) alert(impi string) {
	c.update(impi, func(d *delivery) {
		d.tries, d.due = 0, time.Now().Add(pause)
		a := d.last
		if a == nil || !a.open.After(d.due) {
			return
		}
		registered := slices.ContainsFunc(c.cfg.Phones(impi), func(p Phone) bool { return p.key() == a.phone.key() })
		if registered || !a.final {
			d.due, a.overtaken = a.open, !registered
		}
	})
}

// responded takes the final status of an attempt. That of a handset acknowledges nothing.
func (c *Centre) responded(impi string, a *attempt, status int) {
	retryAfter := func(wait time.Duration, refund int) {
		c.update(impi, func(d *delivery) {
			if d.last == a {
				d.tries, d.due, a.open = max(0, d.tries-refund), time.Now().Add(wait), time.Time{}
			}
		})
	}
	c.mu.Lock()
	a.final = true
	if a.overtaken && status >= 300 { // that says nothing of the new contact
		status = notSent
	}
	c.mu.Unlock()
	switch status {
	case notSent:
		retryAfter(pause, 1)
	case 400, 413, 513: // of this text
		c.refused(impi, a.messages, true)
	case 403, 405, 415, 488, 501, 603: // of any text
		if a.untried {
			retryAfter(0, 0)
		}
	default:
		if status/100 == 2 && !IsHandset(a.phone.Contact) {
			c.finish(impi, a.messages, state.SMSDelivered, func() {})
		}
	}
}

// answered takes a handset's RP-ACK or RP-ERROR. Until the 202 the handset retransmits it, if
// need be to a successor.
func (c *Centre) answered(r *transaction.Request, impi string, rp pdu.RP) {
	dir := c.directory()
	id, named := repliesTo(r.Message)
	if !named {
		c.mu.Lock()
		if d := c.deliveries[impi]; d != nil && d.last != nil && byte(d.last.messages[0].ID) == rp.Reference {
			id = d.last.messages[0].ID
		}
		c.mu.Unlock()
	}
	accept, post := func() { r.Reply(202, "", nil) }, r.Layer().Env().Post
	switch m := dir.State.SMS(id); {
	case m == nil || dir.Holder(m.Queue) != impi:
		c.cfg.Count("sms_unknown_reference")
		r.Reply(488, "No Such Short Message", nil)
	case m.Outcome != "":
		accept()
		c.update(impi, nil)
	case rp.Type == pdu.Ack:
		c.finish(impi, []*state.SMS{m}, state.SMSDelivered, func() { post(accept) })
	default:
		if accept(); rp.Cause == pdu.MemoryFull {
			c.cfg.Count("sms_memory_full")
		}
		c.refused(impi, []*state.SMS{m}, rp.Cause != pdu.MemoryFull && rp.Cause != pdu.TemporaryFailure)
	}
}

// refused closes the attempt of some messages.
func (c *Centre) refused(impi string, messages []*state.SMS, permanently bool) {
	giveUp := false
	c.update(impi, func(d *delivery) {
		if a := d.last; a != nil && a.messages[0].ID == messages[0].ID && !a.open.IsZero() {
			if a.open = (time.Time{}); permanently {
				d.rejections++
			}
			giveUp = d.rejections >= maxRejections
		}
	})
	if giveUp {
		c.finish(impi, messages, state.SMSRejected, func() {})
	}
}

// finish commits an outcome, however long that takes. The subscriber gets nothing meanwhile, so
// a second outcome is a repeat.
func (c *Centre) finish(impi string, messages []*state.SMS, outcome state.SMSOutcome, done func()) {
	repeated := false
	if c.update(impi, func(d *delivery) { repeated, d.ending = d.ending, true }); repeated {
		done()
		return
	}
	var commit func()
	commit = func() {
		c.end(messages, outcome, func(err error) {
			if err == nil {
				done()
				c.update(impi, func(d *delivery) { d.ending = false })
			} else if !c.stopped.Load() {
				c.cfg.After(pause, commit)
			}
		})
	}
	commit()
}
