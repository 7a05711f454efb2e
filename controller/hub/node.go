package hub

import (
	"context"
	"fmt"
	"time"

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

func (w *Hub) noteOwnWorker(c *link.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if pr := w.conns[c]; pr != nil && pr.local {
		w.ownHeard = w.cfg.Machine.Now()
	}
}

// OwnWorkerSilence is the time since this node's worker process last asked for its lease here,
// or pinged; 0 if none ever has.
func (w *Hub) OwnWorkerSilence() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ownHeard == 0 {
		return 0
	}
	return w.cfg.Machine.Now() - w.ownHeard
}
