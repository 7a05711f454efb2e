package registration

import (
	"fmt"
	"net/netip"

	"bellwether/cscf/sipmsg"
)

// OutsideCause says why a request with the right password is refused, and what ends that.
func OutsideCause(method string, source netip.Addr) string {
	return fmt.Sprintf("its %.20s came from %s, outside the user's networks; if that is the user's phone, add the address with 'bellwether user set USER --networks'",
		method, source.Unmap())
}

// RefuseOutside refuses a REGISTER from outside its user's networks.
func RefuseOutside(source netip.Addr) *Refusal {
	return Refuse(403, sipmsg.NetworkNotAllowed, "%s", OutsideCause("REGISTER", source))
}
