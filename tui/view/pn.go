package view

import (
	"net/netip"

	"bellwether/controller/api"
)

// ServingTitles names what serves a user who has an S-CSCF: two workers, or on a ring two PNs.
func ServingTitles(scscf api.Serving) (edge, home string) {
	if _, err := netip.ParseAddrPort(scscf.Home); err == nil {
		return "PN", "Owner"
	}
	return "P-CSCF", "S-CSCF"
}
