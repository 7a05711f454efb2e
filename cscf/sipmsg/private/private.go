// Package private reads and writes the Bellwether-* headers and the ICID, by which the hops of a
// cluster or a ring tell each other about a call. No other package names those headers.
//
// It decides nothing and cannot fail: what it cannot read counts as absent. The bytes of a header
// do not change, since adjacent releases read each other's.
//
// Invariant: no phone or trunk sets or sees these headers. A proxy at a border calls Strip; the IBCF
// writes new messages, with only the headers that it knows.
package private

import (
	"strings"

	"bellwether/cscf/sipmsg"
)

const (
	prefix = "Bellwether-"

	trunkHeader    = prefix + "Trunk"
	mediaHeader    = prefix + "Media"
	holdHeader     = prefix + "Hold"
	sourceHeader   = prefix + "Source"
	divertedHeader = prefix + "Diverted"
	transitHeader  = prefix + "Transit"
	routeHeader    = prefix + "Route"
	outsideHeader  = prefix + "Outside"
)

// Keep says which headers Strip leaves, for a reader behind the border.
type Keep uint8

// The values of Keep.
const (
	Nothing Keep = iota
	// ForALG are Media, Hold and Source, which the ALG of the same edge takes out.
	ForALG
)

// Strip removes the private headers of a message that crosses a border, in either direction.
func Strip(m *sipmsg.Message, keep Keep) {
	m.Remove(sipmsg.PChargingVector)
	if !hasAny(m) {
		return
	}
	for _, name := range [...]string{trunkHeader, divertedHeader, transitHeader, routeHeader, outsideHeader} {
		m.RemoveNamed(name)
	}
	if keep != ForALG {
		for _, name := range [...]string{mediaHeader, holdHeader, sourceHeader} {
			m.RemoveNamed(name)
		}
	}
}

// hasAny spares most messages a search for each name.
func hasAny(m *sipmsg.Message) bool {
	for name := range m.Headers() {
		if len(name) > len(prefix) && name[len(prefix)-1] == '-' && strings.EqualFold(name[:len(prefix)], prefix) {
			return true
		}
	}
	return false
}

func first(m *sipmsg.Message, name string) (value string, ok bool) {
	for value := range m.Named(name) {
		return value, true
	}
	return "", false
}

// set replaces a header. The empty value removes it.
func set(m *sipmsg.Message, name, value string) {
	m.RemoveNamed(name)
	if value != "" {
		m.AddNamed(name, value)
	}
}

func copyHeader(to, from *sipmsg.Message, name string) {
	for value := range from.Named(name) {
		to.AddNamed(name, value)
	}
}
