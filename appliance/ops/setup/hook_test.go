package setup

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/sys/hostaddr"
)

func TestAHookAllowsAServiceAddressOutsideTheSubnet(t *testing.T) {
	m := Machine{Hook: hostaddr.Hook(t.TempDir())} // any path that exists: the review checks the hook
	var n node
	n.Service = "203.0.113.1"
	for address, want := range map[string]string{
		"203.0.113.2": "<nil>", "2001:db8::2": "<nil>", "203.0.113.1": "another node", "224.0.0.1": "cannot be routed",
	} {
		if err := m.checkService(n, address); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}
