package peers

import (
	"net/netip"
	"testing"

	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

func TestTheHubTakesPacketsFromBothSides(t *testing.T) {
	const ship, shop, far, near = "192.168.1.1:7500", "10.1.0.1:7500", "10.2.0.1:7500", "10.3.0.1:7500"
	routes := map[chord.Peer]overlay.Route{
		ship: {RTT: 1, Remote: netip.MustParseAddr("203.0.113.7")},
		shop: {RTT: 2, Remote: HostOf(shop)},
		near: {RTT: 3, Remote: HostOf(near)},
		far:  {RTT: 4, Remote: HostOf(far)},
	}
	for _, want := range []chord.Peer{near, far, shop, ship, ""} {
		if got := bestHub(routes, []chord.Peer{far, near}); got != want {
			t.Errorf("of %v: got %q, want %q", routes, got, want)
		}
		delete(routes, want)
	}
}
