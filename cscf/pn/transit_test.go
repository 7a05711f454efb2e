package pn

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

func TestTheHubTakesPacketsFromBothSides(t *testing.T) {
	const ship, shop, far, near = "192.168.1.1:7500", "10.1.0.1:7500", "10.2.0.1:7500", "10.3.0.1:7500"
	routes := map[chord.Peer]overlay.Route{
		ship: {RTT: 1, Remote: netip.MustParseAddr("203.0.113.7")},
		shop: {RTT: 2, Remote: hostOf(shop)},
		near: {RTT: 3, Remote: hostOf(near)},
		far:  {RTT: 4, Remote: hostOf(far)},
	}
	for _, want := range []chord.Peer{near, far, shop, ship, ""} {
		if got := bestHub(routes, []chord.Peer{far, near}); got != want {
			t.Errorf("of %v: got %q, want %q", routes, got, want)
		}
		delete(routes, want)
	}
}

func TestADialogFollowsOnlyTheHubsThatAPNHasRecorded(t *testing.T) {
	const a, b, caller = "10.1.0.1:7500", "[2001:db8::1]:7500", "<sip:x@10.1.0.1;lr>"
	s := newSealer([]byte("secret"))
	callee := s.withHubs("call", caller, []chord.Peer{a, b})
	for name, tt := range map[string]struct {
		scope   string
		entries []string
		want    []chord.Peer
	}{
		"from the caller":      {"call", []string{caller, callee}, []chord.Peer{a, b}},
		"from the callee":      {"call", []string{callee, caller}, []chord.Peer{b, a}},
		"of another call":      {"other", []string{caller, callee}, nil},
		"with another address": {"call", []string{caller, strings.Replace(callee, a, "10.1.0.1:7501", 1)}, nil},
	} {
		m := sipmsg.NewRequest("BYE", "sip:x@example.org")
		if s.followHubs(tt.scope, m, tt.entries); !slices.Equal(hubPathOf(m).hubs, tt.want) {
			t.Errorf("%s: got %v, want %v", name, hubPathOf(m), tt.want)
		}
	}
}
