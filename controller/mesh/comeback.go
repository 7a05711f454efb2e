package mesh

import (
	"context"
	"math/rand/v2"
	"time"
)

// comeBack has the connections that go round to a node end in a while.
func (m *Mesh) comeBack(node string) {
	for _, c := range m.with(func(c *tracked) bool { return c.round == node }) {
		m.closeWhenDirect(c)
	}
}

// closeWhenDirect closes a relayed connection once its node answers a direct dial. The
// owner dials directly next, and would otherwise have no connection until that times out.
func (m *Mesh) closeWhenDirect(c *tracked) {
	time.AfterFunc(backAfter+rand.N(backSpread), func() {
		m.mu.Lock()
		_, open := m.conns[c]
		m.mu.Unlock()
		if !open {
			return
		}
		ctx, cancel := context.WithTimeout(m.ctx, m.cfg.HandshakeTimeout)
		defer cancel()
		if probe, err := m.dialVia(ctx, "", c.round, pathProtocol); err == nil {
			_ = probe.Close()
		} else if !answers(err) {
			m.closeWhenDirect(c)
			return
		}
		_ = c.Close()
	})
}
