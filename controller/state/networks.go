package state

import (
	"net/netip"
	"slices"
	"strings"
)

// NetworksVersion is the first Version that has Caller.Networks and Caller.EmergencyNumber.
const NetworksVersion = 6

// Networks are those from which a user may register and call: prefixes or PrivateNetworks,
// separated by commas. The zero value is all. It is a text, so that a Caller is comparable.
type Networks string

// PrivateNetworks stands for every address that IsPrivate.
const PrivateNetworks = "private"

const maxNetworks = 32

// List returns the entries; none for all networks.
func (n Networks) List() []string {
	if n == "" {
		return nil
	}
	return strings.Split(string(n), ",")
}

// Contains reports whether an address is in one of the networks. Only the zero value
// contains an unknown address.
func (n Networks) Contains(a netip.Addr) bool {
	if n == "" {
		return true
	}
	a = a.Unmap().WithZone("")
	for entry := range strings.SplitSeq(string(n), ",") {
		if entry == PrivateNetworks && a.IsValid() && IsPrivate(a) {
			return true
		}
		if prefix, err := netip.ParsePrefix(entry); err == nil && prefix.Contains(a) {
			return true
		}
	}
	return false
}

// privatePrefixes are the unicast networks of IsPrivate.
var privatePrefixes = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("169.254.0.0/16"), carrierNAT, translation,
	netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("fe80::/10"), netip.MustParsePrefix("::1/128"),
}

func (n Networks) prefixes() (all []netip.Prefix) {
	for _, entry := range n.List() {
		if entry == PrivateNetworks {
			all = append(all, privatePrefixes...)
		} else if prefix, err := netip.ParsePrefix(entry); err == nil {
			all = append(all, prefix)
		}
	}
	return all
}

// covers reports whether each network of inner is within one of n.
func (n Networks) covers(inner Networks) bool {
	if n == "" || inner == "" {
		return n == ""
	}
	outer := n.prefixes()
	for _, p := range inner.prefixes() {
		if !slices.ContainsFunc(outer, func(o netip.Prefix) bool { return o.Overlaps(p) && o.Bits() <= p.Bits() }) {
			return false
		}
	}
	return true
}

// Intersect returns the addresses that are in both; false if there are none. It returns n if other has all of n.
func (n Networks) Intersect(other Networks) (Networks, bool) {
	if other.covers(n) {
		return n, true
	}
	if n.covers(other) {
		return other, true
	}
	var both []string
	for _, a := range n.prefixes() {
		for _, b := range other.prefixes() {
			narrower := a
			if b.Bits() > a.Bits() {
				narrower = b
			}
			if a.Overlaps(b) && !slices.Contains(both, narrower.String()) {
				both = append(both, narrower.String())
			}
		}
	}
	return Networks(strings.Join(both, ",")), len(both) > 0
}

func (n Networks) validate() error {
	entries := n.List()
	if len(entries) > maxNetworks {
		return invalid("there are %d networks, more than %d", len(entries), maxNetworks)
	}
	for _, entry := range entries {
		if _, err := netip.ParsePrefix(entry); err != nil && entry != PrivateNetworks {
			return invalid("%.60q is not a network such as 192.0.2.0/24", entry)
		}
	}
	return nil
}

// Admits reports whether a subscriber may register and call from an address.
func (s *State) Admits(impi string, source netip.Addr) bool {
	return s.Caller(impi).Networks.Contains(source)
}

// ConfinedSince returns the users who have a list of networks that they lacked in an earlier state.
// Its cost is linear in the changes between the two states.
func (s *State) ConfinedSince(before *State) (callers []Caller) {
	if before.dial.callers.root == s.dial.callers.root {
		return nil
	}
	diffTrees(before.dial.callers, s.dial.callers, func(a, b Caller) bool { return a.Networks == b.Networks }, func(impi string) bool {
		if c := s.Caller(impi); c.Networks != "" {
			callers = append(callers, c)
		}
		return true
	})
	return callers
}
