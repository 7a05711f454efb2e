package rtpbpf

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"bellwether/media/relay/offload"
)

const goodRequest = `{"Slot":1,"Generation":1,"Route":{"From":"192.0.2.7:4000","In":"192.0.2.1:10000","Out":"192.0.2.1:10002","To":"192.0.2.8:5000","DSCP":46}}`

var goodScope = offload.Scope{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, Low: 10000, High: 19999}

func TestOnlyMediaPortsOfHeldAddressesAreAdmitted(t *testing.T) {
	for _, c := range []struct {
		old, with string
		want      error
	}{
		{"", "", nil}, {":10000", ":5060", errScope}, {":10002", ":20000", errScope}, {"1:10000", "2:10000", errScope}, {"1:10002", "2:10002", errScope},
		{"192.0.2.8", "224.0.0.1", errAddress}, {"192.0.2.8", "127.0.0.1", errAddress}, {"192.0.2.8", "[2001:db8::8]", errAddress},
		{":5000", ":0", errAddress}, {"192.0.2.7:4000", "", errAddress},
	} {
		r, err := parseRequest([]byte(strings.Replace(goodRequest, c.old, c.with, 1)))
		if err == nil {
			err = admissible(goodScope, *r.Route)
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%q for %q: got %v, want %v", c.with, c.old, err, c.want)
		}
	}
}

func FuzzRequest(f *testing.F) {
	for _, seed := range []string{goodRequest, `{"Slot":0}`, `{"Slot":16384}`, `{"Slot":1,"Route":{}}`, `{"Scope":{"Addresses":["::1"]}}`, `null`, `{`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		r, err := parseRequest(message)
		forSlot := err == nil && r.Scope == nil
		if forSlot && (r.Slot == 0 || r.Slot >= offload.Slots) {
			t.Fatalf("slot %d is accepted", r.Slot)
		}
		if forSlot && r.Route != nil && admissible(goodScope, *r.Route) == nil {
			for _, local := range []netip.AddrPort{r.Route.In, r.Route.Out} {
				if local.Addr() != goodScope.Addresses[0] || local.Port()/10000 != 1 || !r.Route.To.Addr().Is4() {
					t.Fatalf("%+v is admitted", r.Route)
				}
			}
		}
	})
}
