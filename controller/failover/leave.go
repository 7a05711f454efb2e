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
	for n := range v.State.HeldBy(node) {
		if n.Controller && s.shelter(n, node) != "" {
			return false
		}
	}
	return true
}
