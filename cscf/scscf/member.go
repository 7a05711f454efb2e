package scscf

import (
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

// memberDue makes the leg to a ring group's member or a diversion's target due, if m rings one. mu is held.
func (l *dialogs) memberDue(e *dialogSet, m *sipmsg.Message) {
	if !e.OtherLeg || e.Callee == "" || e.Bill != "" || l.c.cfg.Charge == nil {
		return
	}
	if by, reason := reach.RungBy(l.c.core.State(), l.c.cfg.Domain, m, e.Leg); by != "" {
		e.RingGroup, e.MemberBill, e.Leg.Reason = text(by), cdr.NewID(), reason
		l.serves(e)
	}
}

// memberRefused writes that leg. It precedes the end of the set k, so a successor writes the same id or none.
func (l *dialogs) memberRefused(k hash, status int, cancelReason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[k]; e != nil && e.Answered.IsZero() && cdr.MemberMissed(status, cancelReason) {
		l.billMember(e, status)
	}
}

// billMember writes that leg, if it is due. mu is held.
func (l *dialogs) billMember(e *dialogSet, status int) {
	if e.MemberBill == "" {
		return
	}
	_, epoch := l.serves(e)
	p := cdr.Proxied{ID: e.MemberBill, CallID: e.CallID, From: e.From, To: e.Called, Start: e.Started, Status: status, Workers: e.Workers, Epoch: epoch}
	l.c.records.Put(p.Record().Close(cdr.Rejection(status, nil, time.Now())).RungBy(e.RingGroup, e.Leg), true)
	e.MemberBill = ""
}
