package webproxy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestTheAddressLeadsToThePBXAndSuitsVisitors(t *testing.T) {
	own := []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24"), netip.MustParsePrefix("10.8.0.1/24"), netip.MustParsePrefix("fd00::1/64")}
	for _, c := range []struct {
		name, sources string
		public        bool
		want          string
	}{
		{"the route decides", "10.8.0.1", true, "[10.8.0.1]"},
		{"without DNS any address stays", "", true, "[10.0.0.1 10.8.0.1]"},
		{"a public page is not on loopback", "127.0.0.1 ::1", true, "[10.0.0.1 10.8.0.1]"},
		{"a trial may be", "127.0.0.1", false, "[127.0.0.1]"},
	} {
		var sources []netip.Addr
		for s := range strings.FieldsSeq(c.sources) {
			sources = append(sources, netip.MustParseAddr(s))
		}
		if got := fmt.Sprint(candidates(sources, own, c.public)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
