package call

import (
	"slices"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// Replace handles an INVITE with Replaces (RFC 3891): a call pickup, or an attended transfer in
// which the visitor is the target. It must come from the host of the dialog that it names.
func (c *Call) Replace(r dialog.Request) {
	replaces, _ := ua.ReplacesOf(r.Message)
	earlyOnly := replaces.EarlyOnly
	replaces.EarlyOnly = false
	switch i := slices.IndexFunc(c.legs, func(l *leg) bool { return !l.left && l.session.ReplacedBy(replaces) }); {
	case i < 0:
		r.Reply(481)
	case c.legs[i].Source != r.Source:
		r.Reply(403)
	case c.legs[i] == c.Leg && earlyOnly:
		r.Reply(486)
	case c.legs[i] == c.Leg && (c.State != Established || c.ringing()):
		r.Reply(491)
	default:
		c.replace(c.legs[i], r)
	}
}

func (c *Call) replace(old *leg, r dialog.Request) {
	l := &leg{Agent: old.Agent, CallerID: old.CallerID, Source: r.Source, Incoming: true, actor: cdr.AnsweredBy(r.Message)}
	if old != c.Leg { // the pickup of a transfer's target completes the transfer
		l.referral, l.transferor = old.referral, old.transferor
	}
	c.addLeg(l)
	if c.env.Route(r.CallID()); l.session.Receive(r) {
		l.session.Answer()
	}
	if l.session.Phase() == ua.Answered {
		c.connect(l)
	} else if c.Leg != nil && c.Leg.Incoming {
		c.env.Route(c.Leg.session.State().Dialog.CallID)
	}
}
