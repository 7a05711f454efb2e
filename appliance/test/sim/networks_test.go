//go:build !race || soak

package sim

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/controller/machine/virtual"
)

// withTwoNetworks gives the nodes a network of their own, beside that of the phones.
func withTwoNetworks(c *cluster) { c.twoNetworks = true }

// clusterAddress returns the address at which other nodes reach the machine that has a among the phones.
func (c *cluster) clusterAddress(a netip.Addr) netip.Addr {
	if !c.twoNetworks {
		return a
	}
	return netip.AddrFrom4([4]byte{198, 51, 100, a.As4()[3]})
}

// setLink gives the node's interface to the phones a fault.
func (n *node) setLink(f virtual.LinkFault) { n.host.SetLink(address(0), f) }

// An unplugged node is left without a word to the phones, so those on TCP are among them.
//
//test:long -run ^no_carrier,.*nodes=3
func TestANodeWhoseLinkToThePhonesFailsHandsOver(t *testing.T) {
	for _, row := range []struct {
		name, alarm string
		fault       virtual.LinkFault
		bound       time.Duration
	}{
		{"no carrier", "link_down", virtual.LinkFault{NoCarrier: true}, leaseEnd},
		{"silent", "link_silent", virtual.LinkFault{Silent: true}, 5 * time.Second},
	} {
		f := fault{name: "link " + row.name, run: func(s *scene) {
			s.judge("broken", row.bound, func() { s.a.setLink(row.fault) })
			time.Sleep(15 * time.Second) // other nodes' probes would have given up
			st, err := s.b.status()
			s.must(err)
			var roots []string
			for _, a := range st.Alarms {
				if a.Severity == "critical" {
					roots = append(roots, a.Code)
				}
			}
			if want := []string{row.alarm + ":" + s.a.name}; !slices.Equal(roots, want) {
				s.t.Fatalf("the critical alarms are %v, want %v", roots, want)
			}
			s.a.setLink(virtual.LinkFault{})
			time.Sleep(6 * time.Second)
			s.judge("given back", detour, s.giveBack)
		}}
		simulate(t, row.name, setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
			c.sufferWith(habitsFor(fault{name: "node killed"}), atMediaServer(f))
		}, withTwoNetworks, withOffice)
	}
}
