package hub

import (
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// Query sends a query to the role of a group and returns the reply.
func (w *Hub) Query(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	st := w.cfg.Controller.State()
	group, _ := st.Group(g)
	worker, _ := st.Worker(group.Serving)
	server := w.Process(worker.Node)
	if server == nil {
		return nil, fmt.Errorf("query group %d: %w", g, errNoProcess)
	}
	return server.Call(ctx, rpc.Query, rpc.Encode(rpc.QueryMsg{Group: g, Query: query}))
}

// QueryWithRetry is Query that waits for a link that reconnects, as from a relay to the direct
// path, and for a group between two epochs or leases. A query that may have reached the role
// is repeated only if it is idempotent.
func (w *Hub) QueryWithRetry(ctx context.Context, g state.GroupID, query []byte, idempotent bool) ([]byte, error) {
	const retries, pause = 10, 100 * time.Millisecond
	notServed := link.RemoteError(fmt.Sprintf("query group %d: the group is not served here", g)) // a link carries only the text
	for retry := 0; ; retry++ {
		reply, err := w.Query(ctx, g, query)
		transient := errors.Is(err, errNoProcess) || errors.Is(err, notServed) || idempotent && errors.Is(err, link.ErrClosed)
		if !transient || retry == retries {
			return reply, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(pause):
		}
	}
}
