//go:build integration || soak

package volte

import (
	"testing"

	"bellwether/appliance/test/e2e/handset"
	"bellwether/cscf/sipmsg"
)

// TS 33.203 (§7): with Linux's IPsec as the peer, a handset registers, calls and is called by UDP
// and TCP, authenticates anew in a call, and de-registers.
func TestAHandsetRegistersCallsAndLeaves(t *testing.T) {
	s := newSite(t, newLAN(t), 1)
	both, udpOnly := s.newSIM(t), s.newSIM(t)
	udpOnly.SYN = handset.Reset
	alice, bob := s.register(t, both), s.register(t, udpOnly)
	s.awaitOutput(t, " hmac-sha-1-96/aes-cbc", "user", "show", both.IMSI)
	s.awaitOutput(t, alice.Addr.String(), "user", "show", alice.Identity, "--json")

	for _, alice.Transport = range []sipmsg.Transport{sipmsg.UDP, sipmsg.TCP} {
		callBothWays(t, alice, bob)
		alice.Refresh()

		ours, theirs := connect(t, alice, bob)
		set := alice.Register()
		if want := (handset.Algorithms{Alg: "hmac-sha-1-96", Ealg: "aes-cbc"}); set.Algorithms != want {
			t.Errorf("of all algorithms the P-CSCF chose %v, want %v", set.Algorithms, want)
		}
		ours.HangUp()
		theirs.AwaitBye()
	}
	callBothWays(t, alice, bob)

	leave(t, alice)
	leave(t, bob)
}
