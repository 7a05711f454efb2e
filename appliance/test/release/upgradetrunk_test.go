//go:build soak

package release

import (
	"errors"
	"net/netip"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
)

const outsideNumber = "tel:+493023125001"

// trunkCall is a relayed call to a provider, which a built-in phone plays.
type trunkCall struct {
	caller *phone.Phone
	ends   [2]*phone.Talk
}

// callOverTrunk begins a call that has to outlast the upgrade.
func (u *upgrade) callOverTrunk() {
	t, n := u.t, u.cluster.Nodes[0]
	talks, ended := make(chan *phone.Talk, 100), make(chan error, 1)
	onTalk := func(talk *phone.Talk) { talks <- talk }
	open := func(user string, addr netip.Addr) *phone.Phone {
		p, err := phone.New(phone.Config{
			AOR: "sip:" + user + "@" + clusterDomain, Password: e2e.Password, Domain: clusterDomain, Proxy: n.P(), LocalIP: addr, OnTalk: onTalk,
		})
		check(t, err)
		t.Cleanup(p.Close)
		return p
	}
	provider := open("provider", netip.MustParseAddr("127.0.0.99"))
	addSubscribers(t, n.Admin, []string{"desk"})
	for _, line := range []string{
		"settings set dial.country DE",
		"trunk add acme --transport udp --probe 0 --relay always --server " + provider.Addr().String(),
		"route add +49 --trunk acme",
	} {
		check(t, u.command(n, line))
	}
	k := &trunkCall{caller: open("desk", localhost)}
	check(t, k.caller.Register(hangContext(t)))
	checkSoon(t, "the trunk is in service", func() error { return u.command(n, "trunk test acme") })
	go func() {
		r, err := k.caller.Call(t.Context(), outsideNumber, phone.CallOptions{OnTalk: onTalk})
		ended <- errors.Join(err, &phone.StatusError{Method: "INVITE", Status: r.Status, Reason: r.Reason})
	}()
	for i := range k.ends {
		select {
		case k.ends[i] = <-talks:
		case err := <-ended:
			t.Fatal(err)
		}
	}
	u.afterEach(func(step string) { k.wantAlive(t, step) })
}

// wantAlive has each end hold and resume the call and hear the other, and makes a new call.
func (k *trunkCall) wantAlive(t *testing.T, after string) {
	t.Helper()
	for _, talk := range k.ends {
		check(t, talk.Hold(hangContext(t)))
		check(t, talk.Resume(hangContext(t)))
		before := talk.RTPReceived()
		checkSoon(t, "the trunk call has audio after "+after, func() error {
			if talk.RTPReceived() < before+10 {
				return errors.New("no RTP from " + talk.Peer)
			}
			return nil
		})
	}
	call(t, k.caller, outsideNumber)
}
