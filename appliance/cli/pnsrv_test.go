package cli

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestTheRecordsOfASiteHaveItsOwnPNFirst(t *testing.T) {
	pn := func(host, tier string, tls bool) api.PN {
		return api.PN{Address: host + ":7500", Up: true, Tier: tier, SIP: netip.MustParseAddrPort(host + ":5060"), TLS: tls}
	}
	lines, warnings := ringZone(api.Ring{Domain: "example.org", Self: "10.2.0.1:7500", PNs: []api.PN{
		pn("10.1.0.1", api.SuperNode, true), pn("10.2.0.1", api.SuperNode, false), {Address: "10.3.0.1:7500"}, pn("192.168.0.1", api.OrdinaryNode, false),
	}})
	zone := strings.Join(lines, "\n") + "\n" + strings.Join(warnings, "\n")
	for text, want := range map[string]bool{
		"_sip._udp.pn-10-1-0-1.example.org. 300 IN SRV 10 10 5060 pn-10-1-0-1.example.org.":    true,
		"_sip._udp.pn-10-1-0-1.example.org. 300 IN SRV 20 10 5060 pn-10-2-0-1.example.org.":    true,
		"_sips._tcp.pn-10-1-0-1.example.org. 300 IN SRV 10 10 5061 pn-10-1-0-1.example.org.":   true,
		"_sip._tcp.pn-192-168-0-1.example.org. 300 IN SRV 10 10 5060 pn-192-168-0-1.example.o": true,
		"_sip._udp.example.org. 300 IN SRV 10 10 5060 pn-10-2-0-1.example.org.":                true,
		"_sip._udp.example.org. 300 IN SRV 10 10 5060 pn-10-1-0-1.example.org.":                false,

		"SRV 20 10 5060 pn-192-168-0-1": false, "_sips._tcp.pn-10-2-0-1": false,
		"an ordinary node": true, "PN 10.3.0.1:7500 is down": true, "sends its emergency calls over that site's trunks": true,
	} {
		if got := strings.Contains(zone, text); got != want {
			t.Errorf("%q is there: %t, want %t, in\n%s", text, got, want, zone)
		}
	}
}

func TestASitesOtherPNComesBeforeOtherSites(t *testing.T) {
	ring := api.Ring{Domain: "example.org"}
	for i, site := range []string{"munich", "berlin", "munich"} {
		sip := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i + 1), 0, 1}), 5060)
		ring.PNs = append(ring.PNs, api.PN{Address: sip.String(), Up: true, Tier: api.SuperNode, SIP: sip, Site: site})
	}
	lines, _ := ringZone(ring)
	for _, want := range []string{"10 10 5060 pn-10-1-0-1", "15 10 5060 pn-10-3-0-1", "20 10 5060 pn-10-2-0-1"} {
		if !slices.Contains(lines, "_sip._udp.pn-10-1-0-1.example.org. 300 IN SRV "+want+".example.org.") {
			t.Errorf("%s is not among\n%s", want, strings.Join(lines, "\n"))
		}
	}
}
