//go:build integration || soak

package calls

import "net/netip"

// colleague is a phone with the habits of the other one. On a ring it uses another PN.
type colleague struct{ p, far *phone }

func newColleague(p *phone) farEnd {
	h := p.habits
	h.busy = false
	far := p.system.registerAt(p.t, h, p.system.otherProxy)
	far.play(farHz)
	return colleague{p, far}
}

func (c colleague) connect() *dialog {
	d := c.p.dial(c.far.user)
	c.far.answered()
	return d
}

func (c colleague) hearsUntilHangup(p *phone, d *dialog) {
	p.play(targetHz)
	c.far.hears(targetHz)
	p.hangUp(d)
	c.far.receives("BYE", d.callID)
}

func (c colleague) transfer(target *phone) {
	p, d := c.p, c.connect()
	p.hears(farHz)
	p.wants(p.negotiate(d, "INVITE", "sendonly"), 200)
	p.wants(p.request(d, "REFER", body{}, "Refer-To: <"+aor(target.user)+">"), 202)
	c.far.receives("REFER", aor(target.user))
	p.hangUp(d)
	p.locked(func() { p.remote = netip.AddrPort{} }) // or its tone would mix with the target's
	c.far.dial(target.user)
	transferred := target.answered()
	target.hears(farHz)
	c.hearsUntilHangup(target, transferred)
}

func (c colleague) leaveMessage() { c.far.speakAfterBeep(c.far.dial(c.p.user)) }
