package fitness

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const linkSilent = "link_silent"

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
	Unbound   string     // why an address that the node holds cannot be brought up
	// Restarted says that the front has just replaced one that has exited. What that one had seen
	// is lost, and this one may exit as soon, so it does not wait for a silence to last.
	Restarted bool
}

func (r LinkReading) judge(node string) (Part, []fault) {
	found := func(level Level, code string, after, hold time.Duration, format string, args ...any) []fault {
		return []fault{{Finding{Level: level, Code: code, Text: fmt.Sprintf(format, args...)}, after, hold}}
	}
	const unbound = "node %s cannot serve a service address: %s"
	switch {
	case r.NoCarrier != "":
		return Link, []fault{{NoCarrier(node, r.NoCarrier), carrierAfter, linkHold}}
	case r.Silent.IsValid():
		after := silentAfter
		if r.Restarted {
			after = 0
		}
		return Link, found(Failed, linkSilent, after, linkHold, "nothing answers node %s in the network of its service address %s", node, r.Silent)
	case r.Unbound != "": // the address stays, since it can be tried only where it is
		return Link, found(Warning, "address_failed", unboundAfter, linkHold, unbound, node, r.Unbound)
	}
	return Link, nil
}

// NoCarrier is the finding about such an interface.
func NoCarrier(node, name string) Finding {
	return Finding{Part: Link, Level: Failed, Code: "link_down", Text: fmt.Sprintf("interface %s of node %s has no carrier", name, node)}
}

// Explains reports whether the node itself knows why it does not answer at a service address.
func (r Report) Explains() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Part == Link && !f.Ending && f.Code != linkSilent })
}
