package scscf

import (
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

// memberDue makes the leg of a ring group's member due, if m rings one. mu is held.
func (l *dialogs) memberDue(e *dialogSet, m *sipmsg.Message) {
	if !e.OtherLeg || e.Callee == "" || e.Bill != "" || l.c.cfg.Charge == nil {
		return
	}
	if group := reach.GroupOf(l.c.core.State(), l.c.cfg.Domain, m); group != "" {
		e.RingGroup, e.MemberBill = text(group), cdr.NewID()
		l.serves(e)
	}
}

// memberRefused writes that leg. It precedes the end of the set k, so a successor writes the same id or none.
func (l *dialogs) memberRefused(k hash, status int, cancelReason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil || e.MemberBill == "" || !e.Answered.IsZero() || !cdr.MemberMissed(status, cancelReason) {
		return
	}
	_, epoch := l.serves(e)
	end := rejection(status, nil, time.Now())
	l.c.records.Put(cdr.Record{
		ID: e.MemberBill, CallID: e.CallID, From: e.From, To: e.Called, Start: e.Started, End: end.at,
		Status: status, Outcome: end.outcome, Workers: e.Workers, Epoch: epoch,
	}.OfMember(e.RingGroup), true)
	e.MemberBill = ""
}
