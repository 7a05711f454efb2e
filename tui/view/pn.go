package view

// ServingTitles names what serves a user: two workers of a cluster, or two PNs of a ring.
func ServingTitles(ring bool) (edge, home string) {
	if ring {
		return "PN", "Owner"
	}
	return "P-CSCF", "S-CSCF"
}
