package fitness

import (
	"fmt"
	"net/netip"
	"time"
)

const (
	carrierAfter = 300 * time.Millisecond // longer than the change of a bond to its other port
	silentAfter  = 2 * time.Second
	unboundAfter = 3 * time.Second
	linkHold     = 5 * time.Second
)

// LinkReading is the state of the networks of a node's own service addresses.
type LinkReading struct {
	NoCarrier string     // the name of an interface without one
	Silent    netip.Addr // in whose network nobody answers
	Unbound   string     // why an own address cannot be brought up
}

func (r LinkReading) judge(node string) (Part, []fault) {
	failed := func(code string, after time.Duration, format string, args ...any) []fault {
		return []fault{{Finding{Level: Failed, Code: code, Text: fmt.Sprintf(format, args...)}, after, linkHold}}
	}
	switch {
	case r.NoCarrier != "":
		return Link, failed("link_down", carrierAfter, "interface %s of node %s has no carrier", r.NoCarrier, node)
	case r.Silent.IsValid():
		return Link, failed("link_silent", silentAfter, "nothing answers node %s in the network of its service address %s", node, r.Silent)
	case r.Unbound != "":
		return Link, failed("address_failed", unboundAfter, "node %s cannot serve a service address: %s", node, r.Unbound)
	}
	return Link, nil
}
