package hub

import (
	"context"
	"fmt"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
)

// AskNode sends a request to the worker process of a node, and returns the reply.
func (w *Hub) AskNode(ctx context.Context, m rpc.NodeMsg) ([]byte, error) {
	c := w.sipLink(m.Node)
	if c == nil {
		return nil, fmt.Errorf("ask node %s: %w", m.Node, rpc.ErrNoProcess)
	}
	return c.Call(ctx, rpc.Node, rpc.Encode(m))
}

// sipLink is Process for the link that carries SIP.
func (w *Hub) sipLink(node string) (found *link.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c, pr := range w.conns {
		if pr.node == node && pr.worker() && (found == nil || pr.before(w.conns[found])) {
			found = c
		}
	}
	return found
}
