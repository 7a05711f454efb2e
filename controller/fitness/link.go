package fitness

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const (
	linkDown       = "link_down"
	linkSilent     = "link_silent"
	sipUnreachable = "sip_unreachable"
	routeLost      = "route_lost"
	addressFailed  = "address_failed"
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
	NoGateway netip.Addr // in whose family the node has lost its default route
	Unbound   string     // why an address that the node holds cannot be brought up
	Ports     []PortReading
	// Unconfirmed says that other nodes lose each other's probes too, and that the silence is
	// young. Where every link loses many packets, each is silent now and then.
	Unconfirmed bool
	// Restarted says that the front has just replaced one that has exited. What that one had seen
	// is lost, and this one may exit as soon, so it does not wait for a silence to last.
	Restarted bool
}

func (r LinkReading) judge(node string) (_ Part, faults []fault) {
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
		faults = found(Failed, linkSilent, after, linkHold, "nothing answers node %s in the network of its service address %s", node, r.Silent)
		faults[0].Ending = r.Unconfirmed
		return Link, faults
	}
	if r.Unbound != "" {
		faults = found(Warning, addressFailed, unboundAfter, linkHold, unbound, node, r.Unbound)
	}
	if r.NoGateway.IsValid() {
		const text = "node %s has lost its default route, so phones in other networks get no answer at %s"
		faults = append(faults, found(Degraded, routeLost, silentAfter, linkHold, text, node, r.NoGateway)...)
	}
	worstFirst := func(a, b PortReading) int { return cmp.Compare(b.Reach, a.Reach) }
	for _, p := range slices.SortedStableFunc(slices.Values(r.Ports), worstFirst) {
		f := Finding{Level: Failed, Code: sipUnreachable, Ending: p.Reach == Unproven}
		if p.Port.Stream {
			f.Level = Degraded
		}
		switch {
		case p.Reach == Suspected:
			faults = append(faults, suspicion(f.Level))
			continue
		case r.Unbound != "":
			f.Code, f.Text = addressFailed, fmt.Sprintf(unbound, node, r.Unbound)
		default:
			f.Text = fmt.Sprintf("SIP from the network gets no answer from node %s at %s, while another node answers", node, p.Port)
		}
		faults = append(faults, fault{Finding: f})
	}
	return Link, faults
}

// PortReading is a port that is not simply Reached.
type PortReading struct {
	Port  Port
	Reach Reach
}

// NoCarrier is the finding about such an interface.
func NoCarrier(node, name string) Finding {
	return Finding{Part: Link, Level: Failed, Code: linkDown, Text: fmt.Sprintf("interface %s of node %s has no carrier", name, node)}
}

// Explains reports whether the node itself knows why it does not answer at a service address.
func (r Report) Explains() bool { return r.has(linkDown, addressFailed, sipUnreachable) }

// Unplugged reports whether an interface of the node's service addresses has no carrier.
func (r Report) Unplugged() bool { return r.has(linkDown) }

// Deaf reports whether nobody answers the node in the network of a service address.
func (r Report) Deaf() bool { return r.has(linkSilent) }

// Unreached reports whether SIP did not get through to the node, and nothing shows that it does now.
func (r Report) Unreached() bool { return r.Worst(Link).Code == sipUnreachable }

// ProbesNeed is about how long the probes take to find a fault.
const ProbesNeed = 4 * time.Second

// FailsProbes reports whether the probes have found that calls fail at the node's service addresses.
func (r Report) FailsProbes() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool {
		return !f.Pending && !f.Ending && slices.Contains([]string{sipUnreachable, routeLost, trunkUnreachable}, f.Code)
	})
}

// has includes the findings that are pending.
func (r Report) has(codes ...string) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return !f.Ending && slices.Contains(codes, f.Code) })
}
