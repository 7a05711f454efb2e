//go:build integration || soak

package phones

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
)

// TestRealPhonesAtARing has five PNs in five subnets. Three have the phones, and the other
// two are lost at once, come back, are cut off for a while, and leave.
//
//test:soak
func TestRealPhonesAtARing(t *testing.T) {
	public := netns.NewLAN(t, [3]byte{10, 90, 0})
	o := &office{nats: [2]netns.NAT{netns.NewNAT(t, public, 201, [3]byte{192, 168, 1}, ""), netns.NewNAT(t, public, 202, [3]byte{192, 168, 1}, "fully-random")}}
	r := sites.Start(t, public, domain, 5)
	ring := r.Sites
	// subscribe adds an extension whose owner is one of the PNs that will be lost.
	subscribe := func(transport string, server *sites.Site) account {
		for {
			o.users++
			if user := fmt.Sprint(1000 + o.users); slices.Contains(ring[3:], r.Owner(t, user)) {
				server.Subscribe(t, user)
				return account{user, e2e.Password, server.Public.String(), transport}
			}
		}
	}
	for i, transport := range transports {
		o.baresip = append(o.baresip, startBaresip(t, o.nats[i%2].NewHost(t, 20+i), subscribe(transport, ring[i])))
		server := ring[(i+1)%3]
		a := subscribe(transport, server)
		if transport == "tls" {
			a.server = domain
		}
		o.linphone = append(o.linphone, startLinphone(t, o.nats[(i+1)%2].NewHost(t, 30+i), a, fmt.Sprintln(server.Public, domain), r.Certificate))
	}
	for _, p := range o.phones() {
		p.await(t, registered, "")
	}
	step(t, "calls and transfers", o.callsAndTransfers)

	for i := range transports {
		call(t, o.baresip[i], o.linphone[i])
	}
	for _, s := range ring[3:] {
		s.Unplug(t)
		sites.Kill(s)
	}
	everybodyCalls := func(t *testing.T) {
		for i := range transports {
			call(t, o.linphone[(i+1)%3], o.baresip[i])
			hangUp(t, o.baresip[i], o.linphone[(i+1)%3])
		}
	}
	step(t, "calls go on without two PNs", func(t *testing.T) {
		for i := range transports {
			continueCall(t, o.baresip[i], o.linphone[i])
		}
		everybodyCalls(t)
	})
	for _, s := range ring[3:] {
		s.Plug(t)
		must(t, s.Run())
	}
	sites.AwaitRing(t, ring...)
	step(t, "the PNs are back", everybodyCalls)
	for _, s := range ring[3:] {
		s.Unplug(t)
	}
	sites.AwaitRing(t, ring[3])
	step(t, "the ring is split", everybodyCalls)
	for _, s := range ring[3:] {
		s.Plug(t)
	}
	sites.AwaitRing(t, ring...)
	step(t, "the ring has merged", everybodyCalls)
	for _, s := range ring[3:] {
		r.Leave(t, s)
	}
	sites.AwaitRing(t, r.Sites...)
	step(t, "the PNs have left", everybodyCalls)
	o.audioAtARing(t, r)
}
