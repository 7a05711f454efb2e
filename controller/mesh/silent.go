package mesh

// Silent lists the members that answer by no way.
func (m *Mesh) Silent() (nodes []string) {
	for node, w := range m.ways() {
		if w.silent.Load() {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// noteSilence takes whether the member answers by no way.
func (w *way) noteSilence(silent bool) {
	if w.silent.Swap(silent) || !silent {
		return
	}
	w.m.LeaveRelay(w.node)
	select {
	case w.m.turned <- struct{}{}:
	default:
	}
}

// LeaveRelay closes the connections that a silent member still relays to nodes that are now reached
// directly or through another relay. Their users would otherwise wait for a timeout. A nil Mesh has none.
func (m *Mesh) LeaveRelay(relay string) {
	if m == nil {
		return
	}
	ways := m.Ways()
	for _, c := range m.with(func(c *tracked) bool { return c.relay == relay }) {
		if ways[c.round] != relay {
			_ = c.Close()
		}
	}
}
