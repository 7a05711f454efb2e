package hub

import (
	"context"
	"fmt"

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
