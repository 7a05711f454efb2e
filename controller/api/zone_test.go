//go:build integration || soak

package api

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestDNSRecordsLoadAsAZone(t *testing.T) {
	records, err := Status{Domain: "ims.test", TLS: true, Nodes: []Node{
		{Name: "n1", Service: "192.0.2.11", Service6: "2001:db8::11", SIPPort: 5060, Connected: true},
		{Name: "n2", Service: "2001:db8::12", SIPPort: 5070, Holder: "n1"},
		{Name: "never-started"},
		{Name: "n3", Service: "192.0.2.13", SIPPort: 5060, Leaving: true},
	}}.DNSRecords()
	if err != nil {
		t.Fatal(err)
	}
	var zone []byte
	for _, r := range records {
		zone = fmt.Appendln(zone, r)
	}
	ldns := exec.Command("ldns-read-zone")
	ldns.Stdin = strings.NewReader(string(zone))
	got, err := ldns.CombinedOutput()
	const want = `
ims.test. 300 IN NAPTR 10 10 "s" "SIPS+D2T" "" _sips._tcp.ims.test.
ims.test. 300 IN NAPTR 20 10 "s" "SIP+D2U" "" _sip._udp.ims.test.
ims.test. 300 IN NAPTR 30 10 "s" "SIP+D2T" "" _sip._tcp.ims.test.
_sips._tcp.ims.test. 300 IN SRV 10 10 5061 sip-n1.ims.test.
_sips._tcp.ims.test. 300 IN SRV 10 10 5071 sip-n2.ims.test.
_sip._udp.ims.test. 300 IN SRV 10 10 5060 sip-n1.ims.test.
_sip._udp.ims.test. 300 IN SRV 10 10 5070 sip-n2.ims.test.
_sip._tcp.ims.test. 300 IN SRV 10 10 5060 sip-n1.ims.test.
_sip._tcp.ims.test. 300 IN SRV 10 10 5070 sip-n2.ims.test.
sip-n1.ims.test. 300 IN A 192.0.2.11
sip-n1.ims.test. 300 IN AAAA 2001:db8::11
sip-n2.ims.test. 300 IN AAAA 2001:db8::12`
	if err != nil || !slices.Equal(strings.Fields(string(got)), strings.Fields(want)) {
		t.Errorf("ldns read (%v):\n%s\nwant:%s", err, got, want)
	}
}
