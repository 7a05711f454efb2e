package diameter

import "testing"

func TestARelayIsNoServer(t *testing.T) {
	relay, server := AuthApplicationID.Uint32(relayApplication), ApplicationAVP(7)
	for want, avps := range map[bool]AVPs{false: {relay}, true: {relay, server}} {
		if got := serves(avps, 7); got != want {
			t.Errorf("got %t, want %t", got, want)
		}
	}
}
