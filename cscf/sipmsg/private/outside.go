package private

import (
	"net/netip"

	"bellwether/cscf/sipmsg"
)

// MarkOutside tells the S-CSCF that a REGISTER comes from an address outside its user's networks.
func MarkOutside(m *sipmsg.Message, source netip.Addr) { set(m, outsideHeader, source.String()) }

// Outside reads the mark of MarkOutside.
func Outside(m *sipmsg.Message) (source netip.Addr, marked bool) {
	value, marked := first(m, outsideHeader)
	if !marked {
		return netip.Addr{}, false
	}
	return address(value), true
}
