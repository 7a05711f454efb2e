package pcscf

import (
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// addChargingVector gives an initial request of a binding's phone its ICID.
func (c *CSCF) addChargingVector(m *sipmsg.Message, b *binding, flow sipmsg.Flow) {
	leg := c.legOf(m, b, flow)
	m.Add(sipmsg.PChargingVector, c.chargingVector(leg.ICID, flow))
	if leg != (private.Leg{ICID: leg.ICID}) {
		private.SetLeg(m, leg)
	}
}

func (c *CSCF) legOf(m *sipmsg.Message, b *binding, flow sipmsg.Flow) private.Leg {
	if m.Method() != "INVITE" {
		return private.Leg{ICID: cdr.NewICID()}
	}
	leg := c.referrals.Leg(b.AOR, m, time.Now())
	if leg.Reason == private.Transfer {
		c.noteFollowed(m, b)
	}
	if agent, _ := m.Value(sipmsg.UserAgent); agent != "Bellwether" {
		return leg
	}
	web, ok := cdr.WebLeg(m.CallID())
	if !ok || !c.alg.MayBeWebCallProxy(flow.Remote.Addr().Unmap()) {
		return leg
	}
	if leg.ICID == web.ICID {
		web.Transferor = leg.Transferor
	}
	_, referred := m.Value(sipmsg.ReferredBy)
	if _, replaces := ua.ReplacesOf(m); referred || replaces || leg.ICID == web.ICID {
		web.Reason = private.Transfer
	}
	return web
}

// followsRefer reports whether m calls the target of a REFER that a binding's user has just got.
func (c *CSCF) followsRefer(m *sipmsg.Message, b *binding) bool {
	return m.Method() == "INVITE" && c.referrals.Leg(b.AOR, m, time.Now()).Reason == private.Transfer
}

// noteReferral stores the leg of a REFER before that leaves for a binding's phone.
func (c *CSCF) noteReferral(r *transaction.Request, b *binding) {
	record, ok := c.referrals.Note(b.AOR, r.Message, time.Now())
	if !ok {
		return
	}
	layer := r.Layer()
	resume := layer.Hold(r.Message.CallID())
	c.store.Put(c.cfg.Group, record.Key, record.Value, record.Expires, func(error) { // memory has it in any case
		layer.Env().Post(func() { resume(nil) })
	})
}

// noteFollowed keeps a successor from taking the phone's next call to the same target for the transfer.
func (c *CSCF) noteFollowed(m *sipmsg.Message, b *binding) {
	if record, ok := c.referrals.Follow(b.AOR, m); ok {
		c.store.Put(c.cfg.Group, record.Key, record.Value, record.Expires, nil)
	}
}
