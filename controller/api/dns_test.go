package api

import (
	"fmt"
	"strings"
	"testing"
)

func TestDNSRecordsNeedANameAndPorts(t *testing.T) {
	for want, status := range map[string]Status{
		"is an IP address": {Domain: "192.0.2.11", Nodes: []Node{{Name: "n1", SIPPort: 5060}}},
		"upgrade the node": {Domain: "ims.test", Nodes: []Node{{Name: "n1", Service: "192.0.2.11"}}},
	} {
		if _, err := status.DNSRecords(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
