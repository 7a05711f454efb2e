package pcscf

import (
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/ibcf"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

func initialInvite(m *sipmsg.Message) bool { return m.Method() == "INVITE" && m.ToTag() == "" }

// dialsEmergency reports whether a request is an emergency call by the dial plan.
func (c *CSCF) dialsEmergency(m *sipmsg.Message) bool {
	return initialInvite(m) && dialplan.IsEmergency(c.core.State(), c.cfg.Domain, m.RequestURI())
}

// screenEmergency sees each request of a phone first, and reports whether it is to be answered 380.
func (c *CSCF) screenEmergency(r *transaction.Request) (elsewhere bool) {
	st, m := c.core.State(), r.Message
	if !initialInvite(m) {
		return sipmsg.Emergency(m.RequestURI())
	}
	dialled := c.dialsEmergency(m)
	// An application server may be the way out for a number that the configuration does not name.
	if dialplan.Configured(st, c.home, c.cfg.EmergencyNumbers, m.RequestURI()) ||
		dialled && len(c.cfg.EmergencyNumbers) > 0 && len(hss.Criteria(st, c.sender(m))) == 0 {
		elsewhere = !c.hasEmergencyRoute(r)
	}
	if !dialled && !elsewhere {
		return false
	}
	if b, as := c.table.sender(r.From.Flow, c.home.Claim(st, m).Identities, time.Now()); b != nil {
		c.recordOwnRefusal(r, as.URI)
	} else {
		c.counters.Inc("emergency_unregistered")
	}
	return elsewhere
}

// recordOwnRefusal records a subscriber's emergency call if no S-CSCF answers it.
func (c *CSCF) recordOwnRefusal(r *transaction.Request, caller string) {
	r.OnFinal(func(a transaction.Answer) {
		if a.Status < 300 || a.Status == 407 || a.Origin == transaction.Relayed {
			return
		}
		emergency.RecordRefusal(c.core.State(), &c.records, c.cfg.Emergency, a.Request, caller, a.Status)
	})
}

// emergencyBinding stands in for the registration of a user who has authenticated an emergency
// call. A phone does not know that its registration is lost, as after a restore.
func (c *CSCF) emergencyBinding(r *transaction.Request, user string) *binding {
	user = strings.Clone(user)
	scscf := token.Token{Mode: token.Orig, Group: ibcf.AnySCSCF(c.core.State(), r.Message.CallID())}
	return &binding{
		AOR: user, Flow: r.From.Flow, Identities: []identity{{URI: user, AOR: user}},
		ServiceRoute: []string{"<sip:" + c.cfg.Sealer.Seal(scscf) + "@" + c.cfg.Domain + ";lr>"},
	}
}
