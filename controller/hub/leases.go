package hub

import (
	"context"
	"fmt"
	"time"

	"bellwether/controller/link/rpc"
)

// yieldWithin bounds how long a worker process may take to let go of a group.
const yieldWithin = 4 * time.Second

// Yield lets the worker process of a node give a group up. When it answers
// without an error, nothing happens there any more, and the standby of the
// group holds everything; after about a second it goes on unless a takeover was
// committed.
func (w *Hub) Yield(ctx context.Context, node string, m rpc.YieldMsg) (rpc.YieldReply, error) {
	ctx, cancel := context.WithTimeout(ctx, yieldWithin)
	defer cancel()
	var r rpc.YieldReply
	c := w.Process(node)
	if c == nil {
		return r, fmt.Errorf("ask node %s to give group %d up: %w", node, m.Group, rpc.ErrNoProcess)
	}
	if w.yielding != nil {
		w.yielding(m.Group)
	}
	b, err := c.Call(ctx, rpc.Yield, rpc.Encode(m))
	if err != nil {
		return r, fmt.Errorf("ask node %s to give group %d up: %w", node, m.Group, err)
	}
	return r, rpc.Decode(b, &r)
}
