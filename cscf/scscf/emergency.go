package scscf

import (
	"fmt"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// isEmergency reports whether an initial request of a user, or of the IBCF, is an emergency call.
func (c *CSCF) isEmergency(m *sipmsg.Message) bool {
	if m.Method() != "INVITE" {
		return false
	}
	return emergency.Marked(m) || trunkOf(m) == "" && dialplan.IsEmergency(c.core.State(), c.cfg.Domain, m.RequestURI())
}

// calledBack returns whom a callback rings. The user may be unregistered by now, or removed.
func (c *CSCF) calledBack(identities []string, phone emergency.Phone) served {
	s, registered := c.users.find(identities, time.Now())
	if !registered && len(identities) > 0 {
		s.profile.IMPI = c.claimant(hss.MultimediaAuth{IMPU: identities[0]})
	}
	s.contacts = registration.CalledBack(s.contacts, phone, func(entry string) string {
		if flow, ok := c.flowIn(entry); ok {
			return fmt.Sprint(flow)
		}
		return ""
	})
	return s
}

// recordEarlyRefusal records an emergency call that is refused before it has a dialog set.
func (c *CSCF) recordEarlyRefusal(r *transaction.Request, caller string) {
	if r.Recovered() || !c.isEmergency(r.Message) {
		return
	}
	r.OnFinal(func(a transaction.Answer) {
		if a.Status < 300 || a.Status == 422 { // the phone tries again
			return
		}
		emergency.RecordRefusal(c.core.State(), &c.records, c.cfg.Emergency, a.Request, caller, a.Status)
	})
}

// markEmergency makes a set that of an emergency call. l.mu is held.
func (l *dialogs) markEmergency(e *dialogSet) {
	e.Emergency = true
	l.reportEmergency(e, 0)
}

// returnedEmergency takes an INVITE that the caller's application server returns for the set k. If
// either is an emergency call, both are: the server may have changed the number, or the Call-ID.
func (t *dialogTable) returnedEmergency(k hash, m *sipmsg.Message) {
	sos := t.c.isEmergency(m)
	for l := range t.locked() {
		e := l.sets[k]
		if e == nil || e.Halves.Orig == "" {
			continue
		}
		if sos && !e.Emergency {
			l.markEmergency(e)
			l.settle(k, e, time.Now(), keeping{volatile: true})
		}
		if e.Emergency {
			emergency.Mark(m)
		}
	}
}

// heardEmergency marks a call that the callee's application server has sent on to an emergency number.
func (l *dialogs) heardEmergency(e *dialogSet, resp *sipmsg.Message) {
	if !e.Emergency && e.Halves.Orig != "" && e.Answered.IsZero() && emergency.Marked(resp) {
		l.markEmergency(e)
	}
}

// reportEmergency reports the final status of an emergency call, or with 0 its beginning.
func (l *dialogs) reportEmergency(e *dialogSet, status int) {
	if e.Emergency && l.c.cfg.Emergency != nil {
		l.c.cfg.Emergency(cdr.Proxied{
			CallID: e.CallID, From: e.From, To: e.Called, Caller: e.By, Start: e.Started, Status: status,
			TrunkIn: e.TrunkIn, TrunkOut: e.TrunkOut, Emergency: true,
		}.Record())
	}
}
