package mesh

import (
	"fmt"
	"maps"
)

// APIProtocol carries the controllers' requests. It is the one protocol that a refused node
// still speaks, so that the controllers learn when the reason has ended.
const APIProtocol = "bw-api/1"

// Refuse replaces the nodes whose connections are closed and refused. Each has its reason, as a
// sentence. The caller must not change the map afterwards. A nil Mesh ignores the call.
func (m *Mesh) Refuse(reasons map[string]string) {
	if m == nil || maps.Equal(reasons, m.Refused()) {
		return
	}
	m.mu.Lock()
	m.refused = reasons
	for _, port := range m.ports {
		port.Refuse(reasons)
	}
	m.mu.Unlock()
	for _, c := range m.with(func(c *tracked) bool { return reasons[c.peer] != "" }) {
		_ = c.Close()
	}
	select {
	case m.turned <- struct{}{}:
	default:
	}
}

// Refused returns the last argument of Refuse, for reading only.
func (m *Mesh) Refused() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.refused
}

// checkRefused must follow authenticate: then a concurrent Refuse either counts here, or closes the connection.
func (m *Mesh) checkRefused(node string) error {
	if reason := m.Refused()[node]; reason != "" {
		return fmt.Errorf("%w: %s", ErrRefused, reason)
	}
	return nil
}
