//go:build integration || soak

package phones

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e/sipp"
	"bellwether/packaging/eventually"
)

const presenceConfig = baresipConfig + "module_app contact.so\nmodule_app presence.so\n"

// TestPresenceAndBusyLampsAcrossAFailover has baresip watch published presence, and sipp a
// call's busy lamps, while a node with an S-CSCF is lost.
func TestPresenceAndBusyLampsAcrossAFailover(t *testing.T) {
	o := newOffice(t)
	first, firstNS := o.subscribe(t, "udp", o.nats[0])
	second, secondNS := o.subscribe(t, "tcp", o.nats[1])
	contact := func(a account, over string) string {
		return fmt.Sprintf("<sip:%s@%s;transport=%s>;presence=p2p", a.user, a.server, over)
	}
	// Users are placed in turn, so each S-CSCF has one phone and one lamp.
	a := startBaresipWith(t, firstNS, first, presenceConfig, first.baresipLine()+";pubint=600", contact(second, "udp"))
	a.phone.await(t, registered, "")
	b := startBaresipWith(t, secondNS, second, presenceConfig, second.baresipLine()+";pubint=600", contact(first, "tcp"))
	b.phone.await(t, registered, "")
	lamps := []*phone{o.startLamp(t, second.user), o.startLamp(t, first.user)}
	show := func(s state) {
		t.Helper()
		for _, lamp := range lamps {
			lamp.await(t, s, "")
		}
	}
	publish := func(command string, s state) {
		t.Helper()
		forget(a.phone, b.phone)
		a.Send(t, command, "")
		b.Send(t, command, "")
		a.phone.await(t, s, second.user)
		b.phone.await(t, s, first.user)
	}
	a.awaitContact(t, "Online")
	b.awaitContact(t, "Online")
	publish("presence_offline", "Offline")
	a.dial(t, second.user)
	show("early")
	answer(t, a.phone, b.phone)
	show("confirmed")

	o.awaitStandbys(t)
	o.powerOff(t, 1)
	for _, lamp := range lamps {
		if lamp.dequeue(event{state: "terminated"}) {
			t.Errorf("%v went off during the call", lamp)
		}
	}
	hangUp(t, a.phone, b.phone)
	show("terminated")
	publish("presence_online", "Online")
}

// awaitContact waits until baresip lists its contact with a status. It prints changes by
// itself, but not the first status.
func (b *baresipDriver) awaitContact(t *testing.T, status state) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		if b.Send(t, "contacts", ""); !b.phone.dequeue(event{state: status}) {
			return fmt.Errorf("%v lists no contact as %s", b.phone, status)
		}
		return nil
	})
}

// startLamp has sipp watch the dialogs of an idle user, and report their states.
func (o *office) startLamp(t *testing.T, watched string) *phone {
	t.Helper()
	a, ns := o.subscribe(t, "udp", o.nats[0])
	p := newPhone("sipp", a)
	lastCSeq, lastVersion := 0, -1
	options := p.options(t, ns.Prefix(), func(line string) {
		p.log(line)
		var cseq, version int
		var s state
		if _, err := fmt.Sscanf(line, "lamp %d %d %s", &cseq, &version, &s); err != nil || cseq == lastCSeq {
			return
		}
		if cseq < lastCSeq || version <= lastVersion {
			t.Errorf("%v got CSeq %d and version %d after %d and %d", p, cseq, version, lastCSeq, lastVersion)
		}
		lastCSeq, lastVersion = cseq, version
		p.report(s, "")
	})
	sipp.Start(t, options, nil, "-sf", "testdata/lamp.xml", "-m", "1", "-trace_logs", "-log_file", "/dev/stderr",
		"-i", o.nats[0].Private.Addr(20+o.users).String(), "-s", a.user, "-ap", a.password, "-key", "watched", watched, a.server)
	p.await(t, "terminated", "")
	return p
}
