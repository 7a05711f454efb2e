package hub

import (
	"context"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// Query is the role.Sender of a front process.
func (w *Hub) Query(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	return rpc.CallQuery(ctx, w.Process(w.cfg.Controller.State().ActiveNode(g)), rpc.QueryMsg{Group: g, Query: query})
}

// Role returns the target of the queries for a group.
func (w *Hub) Role(g state.GroupID) role.Target { return role.Sender(w.Query).To(g) }
