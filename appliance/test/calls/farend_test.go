//go:build integration || soak

package calls

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"bellwether/appliance/lab/visitor"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

// farEnd is the other party in the calls of one phone. It plays farHz.
type farEnd interface {
	// connect returns the phone's dialog of an established call.
	connect() *dialog
	// hearsUntilHangup checks that a phone's audio arrives, and then its BYE.
	hearsUntilHangup(p *phone, d *dialog)
	// transfer makes a call, moves it to a target by REFER, and checks its audio there.
	transfer(target *phone)
	// leaveMessage calls the phone, and speaks to its mailbox.
	leaveMessage()
}

// mediaServer is a mailbox whose greeting is the tone, or for a transfer an attendant.
type mediaServer struct {
	p     *phone
	owner string
}

func newMediaServer(p *phone) farEnd { return &mediaServer{p: p} }

func (m *mediaServer) connect() *dialog {
	m.owner = m.p.system.addUser(m.p.t)
	m.p.system.addMailbox(m.p.t, m.owner, longGreeting)
	return m.p.dial(m.owner)
}

func (m *mediaServer) hearsUntilHangup(p *phone, d *dialog) {
	p.press(d, "#")
	p.speakAfterBeep(d)
	p.system.hasMessage(p.t, m.owner, phoneHz)
}

func (m *mediaServer) transfer(target *phone) {
	p, number := m.p, "7"+m.p.user
	menu := filepath.Join(p.system.files, number+".yaml")
	must(p.t, os.WriteFile(menu, fmt.Appendf(nil, "menus: {main: {prompt: %s, keys: {1: transfer %s}}}", longGreeting, target.user), 0o600))
	p.system.run(p.t, "attendant set "+number+" "+menu)
	attendant := p.dial(number)
	p.hears(farHz)
	p.press(attendant, "1")
	p.receives("REFER", "Refer-To: <"+aor(target.user)+">")
	target.play(targetHz)
	d := p.dial(target.user)
	p.wants(p.request(attendant, "NOTIFY", body{"message/sipfrag", "SIP/2.0 200 OK\r\n"}, "Event: refer", "Subscription-State: terminated"), 200)
	p.receives("BYE", attendant.callID)
	p.hears(targetHz)
	target.hears(phoneHz)
	p.hangUp(d)
}

func (m *mediaServer) leaveMessage() {
	caller := m.p.system.register(m.p.t, habits{})
	caller.play(farHz)
	caller.speakAfterBeep(caller.dial(m.p.user))
}

// trunk is a provider with the habits of the phone.
type trunk struct{ p, provider *phone }

func newTrunk(p *phone) farEnd {
	h, name := p.habits, "t"+p.user
	h.nat, h.codec = false, ""
	provider := newPhone(p.t, p.system, "8"+p.user, h)
	provider.play(farHz)
	p.system.run(p.t, fmt.Sprintf("trunk add %s --transport udp --probe 0 --server %s --require-srtp=%t", name, provider.addr, h.srtp))
	p.system.run(p.t, "route add "+provider.user+" --trunk "+name)
	p.system.run(p.t, "route add any --subscribers --from-trunk "+name)
	p.system.run(p.t, "trunk test "+name)
	return trunk{p, provider}
}

func (k trunk) connect() *dialog {
	d := k.p.dial(k.provider.user)
	k.provider.answered()
	return d
}

func (k trunk) hearsUntilHangup(p *phone, d *dialog) {
	p.play(targetHz)
	k.provider.hears(targetHz)
	p.hangUp(d)
	k.provider.receives("BYE")
}

func (k trunk) transfer(target *phone) { refer(k.p, k, target) }

func (k trunk) leaveMessage() { k.provider.speakAfterBeep(k.provider.dial(k.p.user)) }

// webCall is a visitor who calls a group whose agent is the phone.
type webCall struct {
	p    *phone
	call *visitor.Call
}

func newWebCall(p *phone) farEnd {
	p.system.run(p.t, fmt.Sprintf("webcall group add g%s --agent %s --voicemail %[2]s", p.user, aor(p.user)))
	waitUntil(p.t, "the proxy is registered, and has the agent", func() bool {
		var s api.WebCallStatus
		p.system.read(p.t, "webcall status", &s)
		return len(s.Proxies) == 1 && s.Proxies[0].Registration == "registered" &&
			slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return slices.Contains(a.Groups, "g"+p.user) })
	})
	return &webCall{p: p}
}

func (w *webCall) context() context.Context {
	ctx, cancel := context.WithTimeout(w.p.t.Context(), soak.HangTimeout)
	w.p.t.Cleanup(cancel)
	return ctx
}

func (w *webCall) dial() {
	v := visitor.Visitor{URL: fmt.Sprintf("ws://%s:8080/ws", w.p.system.proxy.Addr()), Local: localhost, Group: "g" + w.p.user, Hz: farHz}
	var err error
	w.call, err = v.Dial(w.context())
	must(w.p.t, err)
	w.p.t.Cleanup(w.call.Drop)
}

func (w *webCall) connect() *dialog {
	w.dial()
	return w.p.answered()
}

func (w *webCall) hearsUntilHangup(p *phone, d *dialog) {
	p.play(farHz) // a visitor listens for its own tone
	must(p.t, w.call.Echo(w.context()))
	p.hangUp(d)
	var err error
	for ctx := w.context(); err == nil; {
		err = w.call.Echo(ctx)
	}
	if err == visitor.ErrSilent {
		p.t.Error("the visitor was not told of the BYE")
	}
}

func (w *webCall) transfer(target *phone) { refer(w.p, w, target) }

func (w *webCall) leaveMessage() {
	w.dial()
	waitUntil(w.p.t, "the mailbox has recorded for two seconds", func() bool { return w.call.Packets() > 150 })
	must(w.p.t, w.call.HangUp())
}

// refer has a phone put the far end on hold, and transfer it.
func refer(p *phone, far farEnd, target *phone) {
	d := far.connect()
	p.hears(farHz)
	p.wants(p.negotiate(d, "INVITE", "sendonly"), 200)
	p.wants(p.request(d, "REFER", body{}, "Refer-To: <"+aor("112")+">"), 403)
	p.wants(p.request(d, "REFER", body{}, "Refer-To: <"+aor(target.user)+">", "Referred-By: <"+aor(p.user)+">"), 202)
	if by, _ := target.receives("INVITE").Value(sipmsg.ReferredBy); by != "<"+aor(p.user)+">" {
		p.t.Errorf("the target's INVITE has Referred-By %q", by)
	}
	transferred := target.answered()
	p.receives("NOTIFY", "SIP/2.0 200 OK", "Subscription-State: terminated")
	p.request(d, "BYE", body{}) // the far end may have been faster
	target.hears(farHz)
	far.hearsUntilHangup(target, transferred)
}
