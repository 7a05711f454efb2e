//go:build integration || soak

package phones

import (
	"fmt"
	"net/netip"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
)

// audioAtARing has baresip without STUN hear each other across each kind of network. The ring's
// first three PNs are up, each behind a 1:1 NAT.
func (o *office) audioAtARing(t *testing.T, r *sites.Ring) {
	hub, east, west := r.Sites[0], r.Sites[1], r.Sites[2]
	start := o.speakersAt(t, r)
	home, hotel := start(o.nats[0].NewHost(t, 40), east.Public), start(o.nats[1].NewHost(t, 41), west.Public)
	eastDesk, westDesk := start(east.NewHost(t, 20)), start(west.NewHost(t, 20))
	talkStep(t, "behind NATs at two PNs", home, hotel)
	talkStep(t, "inside and outside of one PN's NAT", eastDesk, home)
	step(t, "a mailbox from inside the NAT", func(t *testing.T) {
		hub.Subscribe(t, "1999")
		s := mediaSystem{flags: []string{"--dir", hub.Dir}}
		must(t, s.command(t, new(any), "", "voicemail", "set", "1999", "--greeting", writeFile(t, t.TempDir(), "greeting.wav", toneFile(greetingHz, 4000))))
		eastDesk.place(t, "1999")
		eastDesk.hears(t, greetingHz, 0)
		eastDesk.hangUp(t, "1999")
	})

	ship, van := r.JoinOutwards(t), r.JoinOutwards(t)
	cabin, driver := start(ship.NewHost(t, 20)), start(van.NewHost(t, 20))
	talkStep(t, "from a PN that only connects outwards", cabin, westDesk)
	talkStep(t, "to a PN that only connects outwards", westDesk, cabin)
	talkStep(t, "between two such PNs", cabin, driver)

	sites.Separate(t, east, west)
	sites.AwaitForwarded(t, west, east)
	talkStep(t, "between the spokes of a hub", eastDesk, westDesk)
}

// speakersAt returns a function that starts the phone of a new user, with a tone of its own.
func (o *office) speakersAt(t *testing.T, r *sites.Ring) func(ns netns.Namespace, server netip.Addr) speaker {
	hz := 300.0
	return func(ns netns.Namespace, server netip.Addr) speaker {
		o.users++
		hz += 140
		a := account{fmt.Sprint(1000 + o.users), e2e.Password, server.String(), "udp"}
		r.Sites[0].Subscribe(t, a.user)
		return speaker{listener: startListener(t, ns, a, hz), hz: hz}
	}
}

// talkStep is a step in which two phones hear each other, also after a re-INVITE.
func talkStep(t *testing.T, name string, a, b speaker) {
	step(t, name, func(t *testing.T) {
		a, b = a.with(b.user), b.with(a.user)
		forget(a.phone, b.phone)
		a.calls(t, b)
		b.await(t, acknowledged, a.user)
		b.driver.(*baresipDriver).sendFor(t, a.user, "reinvite", "") // at a hold baresip 1.0 stops recording
		a.await(t, acknowledged, b.user)
		a.talksTo(t, b) // which its buffers may still hold
		a.talksTo(t, b)
		a.hangsUpOn(t, b)
	})
}
