package p2p

import (
	"net/netip"
	"testing"

	"bellwether/ha/chord"
)

func TestAnUpgradedWorkerKeepsItsPlaceInTheRing(t *testing.T) {
	s := Settings{Address: netip.MustParseAddr("192.0.2.1"), Former: netip.MustParseAddr("10.0.0.1"), RingPort: 7500}
	for published, want := range map[chord.Peer]string{"": "192.0.2.1", "192.0.2.1:7500": "192.0.2.1", "10.0.0.1:7500": "10.0.0.1", "10.9.9.9:7500": "192.0.2.1"} {
		if got := s.keepingAddress(published).Address; got.String() != want {
			t.Errorf("known as %q: got %v, want %s", published, got, want)
		}
	}
}
