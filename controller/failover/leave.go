package failover

// Left reports whether nothing more can be moved away from a node that is about
// to stop: neither a group nor an address.
func (m *Machine) Left(v View, node string) bool {
	s := &step{Machine: m, View: v}
	if !s.node(node).leaves() || s.hasMore(node) {
		return false
	}
	for g := range v.State.Groups() {
		// Its successor has not said yet that it serves it. It may have to hear of it
		// from this node, or end, and then the group comes back.
		if before, _ := v.State.Worker(g.Standby()); v.Busy[g.ID] && before.Node == node {
			return false
		}
	}
	return !s.hasAddress(node)
}

// shedsAddress reports whether an address is about to be moved from a node that is up.
func (s *step) shedsAddress(node string) bool {
	for n := range s.State.HeldBy(node) {
		if n.Fronts() && s.relief(n, node) != "" {
			return true
		}
	}
	return s.node(node).leaves() && s.hasAddress(node)
}

// hasAddress reports whether a node holds a service address that another one can take.
func (s *step) hasAddress(node string) bool {
	for n := range s.State.HeldBy(node) {
		if n.Controller && s.shelter(n, node) != "" {
			return true
		}
	}
	return false
}
