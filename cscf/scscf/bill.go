package scscf

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/alg"
	"bellwether/cscf/hss"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/session"
)

// A call record is due for each INVITE that a half here serves, unless the other
// half writes it: the caller's S-CSCF does, and that of the called user only
// where no S-CSCF was before it. It is a record in the store, put before the end
// of its dialogs is, until it has been written to a file; so who takes over
// writes what was not written, and what was written twice has the same id.

const (
	billGrace  = time.Hour // a set with a record due is stored so much longer than it lives
	maxWorkers = 8
)

// farewell is how a call ends, with the quality of its audio.
type farewell struct {
	cdr.Ending
	quality session.Summary
}

// leaves reads a BYE.
func leaves(m *sipmsg.Message, answerer bool, now time.Time) *farewell {
	return &farewell{cdr.Bye(m, answerer, now), alg.Summary(m, !answerer)}
}

// due makes a record due for an INVITE, if this half writes it.
func (l *dialogs) due(e *dialogSet, m *sipmsg.Message, half string) {
	if e.Bill != "" || len(e.Forks) > 0 || !l.c.bills(m, half) {
		return
	}
	e.Bill, e.BillHalf, e.Workers = cdr.NewID(), half, nil
	e.Relayed, e.Diverter = alg.Relayed(m), l.c.diverter(m, half)
	if e.TrunkIn != "" {
		e.NumbersIn = cdr.NumbersOf(m)
	}
	l.serves(e)
}

// bills reports whether this half of an INVITE writes its record.
func (c *CSCF) bills(m *sipmsg.Message, half string) bool {
	return c.cfg.Charge != nil && (half == Originating || !c.viaSCSCF(m) || c.diverter(m, half) != "")
}

// calledIn is the Request-URI as a call record shows it. One that is too long is
// shown in canonical form, so that padding does not push the callee out.
func calledIn(m *sipmsg.Message) string {
	uri, _ := cutTarget(m.RequestURI())
	if len(uri) > maxCallText {
		if u, err := sipmsg.ParseURI(uri); err == nil {
			uri = u.AOR()
			if ids := hss.Identities(u); len(uri) > maxCallText && len(ids) > 0 {
				uri = ids[len(ids)-1]
			}
		}
	}
	return text(uri)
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
		if t, ok := c.cfg.Sealer.Open(u.User); ok && t.Mode == token.Dialog && t.Binding != transitLeg {
			return true
		}
	}
	return false
}

// noteDialled keeps the number of a phone's INVITE whose Request-URI the dial plan has replaced.
// It is stored with the set's next change.
func (l *dialogs) noteDialled(k hash, received, sent *sipmsg.Message) {
	if received.RequestURI() == sent.RequestURI() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[k]; e != nil && e.Bill != "" && e.Dialled == "" && e.TrunkIn == "" {
		e.Dialled = cdr.NumberIn(received.RequestURI())
	}
}

// setTrunkOut notes the trunk, if any, that a response to the INVITE has come from.
func (e *dialogSet) setTrunkOut(m *sipmsg.Message) {
	if e.TrunkOut, e.NumbersOut = trunkOf(m), ""; e.TrunkOut != "" {
		e.NumbersOut = cdr.NumbersOf(m)
	}
}

// answered notes the first 2xx to an INVITE.
func (l *dialogs) answered(e *dialogSet, m *sipmsg.Message, now time.Time) {
	if !e.Answered.IsZero() {
		return
	}
	e.Answered, e.unacked = now, true
	if e.Halves.Orig != "" {
		l.reportEmergency(e, m.Status())
	}
	e.Relayed = e.Relayed || alg.Relayed(m)
	by, _ := asserted(m)
	e.Answerer, e.AnsweredBy = text(by), cmp.Or(cdr.AnsweredBy(m), e.AnsweredBy)
	if cdr.AnsweredBy(m) != "" || strings.HasPrefix(by, "sip:"+service.ConferencePrefix) {
		e.AfterRinging = e.Halves.Orig == Ringing || e.Halves.Term == Ringing
		l.billMember(e, 487)
	}
	l.releaseCallee(e)
	if e.Owner != "" {
		l.indexContacts(e, -1)
		e.UAS = l.c.partyOf(m)
		l.indexContacts(e, 1)
	}
}

// refused writes the record of a call that a final response other than 2xx
// ended; m is nil for one of our own.
func (l *dialogs) refused(e *dialogSet, half string, status int, m *sipmsg.Message, now time.Time) {
	if half == Originating && e.Answered.IsZero() {
		l.reportEmergency(e, status)
	}
	if !e.billDue() || half != e.BillHalf || !e.Answered.IsZero() {
		return
	}
	if cdr.Repeated(status) && len(e.Dialogs) == 0 && len(e.Forks) == 0 && !e.Emergency { // else a phone has rung, or sent early media
		e.Bill = ""
		return
	}
	l.bill(e, status, farewell{Ending: cdr.Rejection(status, m, now)})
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
	if e.Halves.Orig != "" && e.Answered.IsZero() {
		l.reportEmergency(e, 408)
	}
	l.bill(e, 408, farewell{Ending: cdr.Ending{At: now, By: cdr.Network, Outcome: cdr.Refused}})
	switch {
	case !e.billDue() || e.left != nil:
	case e.unacked:
		l.bill(e, 200, farewell{Ending: cdr.Ending{At: e.Answered, By: cdr.Network, Outcome: cdr.Expired, Reason: "no ACK"}})
	default:
		at := e.Heard.Add(dialogLife)
		if !e.Deadline.IsZero() {
			at = e.Deadline
		}
		if at.After(now) {
			at = now
		}
		l.bill(e, 200, farewell{Ending: cdr.Ending{At: at, By: cdr.Network, Outcome: cdr.Expired}})
	}
}

// bill writes the records that are due: with status 200 those of INVITEs that
// were answered, with any other those of the rest. The set is to be settled next.
func (l *dialogs) bill(e *dialogSet, status int, f farewell) {
	write := func(invite *fork) {
		if invite.Bill != "" && invite.Answered.IsZero() == (status != 200) {
			l.billFork(e, invite, status, f)
		}
	}
	first := e.first()
	write(&first)
	e.Bill = first.Bill
	for i := range e.Forks {
		write(&e.Forks[i])
	}
}

// billFork writes the record of one INVITE.
func (l *dialogs) billFork(e *dialogSet, invite *fork, status int, f farewell) {
	_, epoch := l.serves(e)
	p := cdr.Proxied{
		ID: invite.Bill, CallID: e.CallID, From: e.From, To: invite.Called, Caller: cmp.Or(e.Diverter, e.By), Half: e.BillHalf, Dialled: e.Dialled,
		Start: invite.Started, Status: status, Emergency: e.Emergency, Leg: e.Leg, Workers: e.Workers, Epoch: epoch,
		TrunkIn: e.TrunkIn, TrunkOut: e.TrunkOut, NumbersIn: e.NumbersIn, NumbersOut: e.NumbersOut,
		Answer: invite.Answered, Callee: invite.Answerer, AnsweredBy: e.AnsweredBy, AfterRinging: e.AfterRinging,
	}
	p.Leg.ICID, invite.Bill = invite.ICID, ""
	l.recordWithQuality(e, p.Record().Close(f.Ending), f.quality)
}
