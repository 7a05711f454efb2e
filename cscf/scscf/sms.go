package scscf

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/service/sms"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// The SMS centre comes after a user's application servers, so that an outside centre wins.

func newSMSCentre(c *CSCF) *sms.Centre {
	_, embedded := c.cfg.HSS.(*hss.Embedded)
	return sms.New(sms.Config{
		Group: c.cfg.Group, Domain: c.cfg.Domain, OutsideHSS: !embedded, Clock: c.cfg.Clock,
		State: c.core.State, Propose: c.core.Propose, After: c.core.After, Do: c.cfg.Do,
		NextHop: c.next, Phones: c.smsPhones, Count: c.counters.Inc,
	})
}

// smsPhones are the phones of all implicit registration sets of a subscriber.
func (c *CSCF) smsPhones(impi string) (phones []sms.Phone) {
	st := c.core.State()
	if group, _ := st.Assignment(state.SCSCF, impi); group != c.cfg.Group {
		return nil
	}
	sub, _ := st.Subscription(impi)
	var sets []int
	for _, id := range sub.Identities {
		if id.Barred || slices.Contains(sets, id.Set) {
			continue
		}
		sets = append(sets, id.Set)
		s, _ := c.users.findCallee([]string{id.URI}, time.Now())
		for _, a := range newestFlows(s.contacts) {
			phones = append(phones, sms.Phone{Contact: a, Identity: id.URI})
		}
	}
	return phones
}

// posesAsCentre reports whether a phone sends what only an SMS centre may. A handset would show
// whichever sender its body names.
func posesAsCentre(m *sipmsg.Message, from state.Kind) bool {
	return from == state.PCSCF && sms.IsRelay(m) && pdu.FromNetwork(m.Body())
}

// disguisesSMS reports, and counts, a request of a phone or a trunk that would take a short
// message past posesAsCentre.
func (c *CSCF) disguisesSMS(m *sipmsg.Message, from state.Kind) bool {
	if from != state.PCSCF || !sms.Disguised(m) {
		return false
	}
	c.counters.Inc("sms_disguised")
	return true
}

// takesSMS gives a user's short message to the centre, and reports whether it has. That of an
// outside centre goes on, and so does one to the PSI of such a centre.
func (c *CSCF) takesSMS(r *transaction.Request, m *sipmsg.Message, caller string) bool {
	if !sms.IsRelay(m) {
		return false
	}
	st := c.core.State()
	from, inCluster := st.Group(r.From.Group)
	fromServer := !inCluster || from.Kind == state.ICSCF
	if target, _ := c.network().Identity(st, m.RequestURI()); hss.IsPSI(st, target) || fromServer && pdu.FromNetwork(m.Body()) {
		return false
	}
	c.sms.Relay(r, caller)
	return true
}

// addressText gives a MESSAGE the identity that a call to its number would reach. It takes no trunk.
func (c *CSCF) addressText(m *sipmsg.Message, user string) {
	if m.Method() != "MESSAGE" {
		return
	}
	st := c.core.State()
	u, _ := sipmsg.ParseURI(m.RequestURI())
	if _, local := c.network().LocalNumber(st, u); !local && !dialplan.IsPublic(dialplan.Dialled(u)) {
		return // a name, or a number with another network's phone-context
	}
	if d := dialplan.Outgoing(st, c.cfg.Domain, user, m.RequestURI(), m.CallID()); d.Local != "" && !d.Emergency {
		m.SetRequestURI(d.Local)
	}
}

// convertsToSMS gives the centre a plain text for a user who has only handsets, and reports
// whether it has.
func (c *CSCF) convertsToSMS(r *transaction.Request, m *sipmsg.Message, s served) bool {
	softphone := func(a registration.Contact) bool { return !sms.IsHandset(a) }
	if m.Method() != "MESSAGE" || slices.ContainsFunc(s.contacts, softphone) || !c.sms.Converts(m) {
		return false
	}
	sender, _ := asserted(m)
	c.sms.Convert(r, sender, sms.Recipient{Queue: s.profile.IMPI, URI: s.identity.URI})
	return true
}

// keepingText extends follow: the centre keeps a plain text for a handset that is off.
func (c *CSCF) keepingText(m *sipmsg.Message, caller string, follow responseFunc) responseFunc {
	if m.Method() != "MESSAGE" {
		return follow
	}
	target := m.RequestURI()
	return func(r *transaction.Request, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		if resp.Status() == 480 && c.sms.Converts(r.Message) {
			if to, ok := c.sms.Mobile(target); ok {
				c.sms.Convert(r, caller, to)
				return transaction.Drop
			}
		}
		return follow(r, t, resp)
	}
}
