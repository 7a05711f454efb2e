package hub

import (
	"context"
	"slices"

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

// AskGroups is AskAll for replies with an rpc.Served. During a handover no process answers for a
// group, so it asks again, for AskTimeout, until each wanted group with an active worker is covered.
func (w *Hub) AskGroups(ctx context.Context, wanted func(state.Group) bool, method string, payload []byte, got func([]byte) error) (missing int) {
	wait, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	var replies [][]byte
	var uncovered []state.GroupID
	_ = role.Spec{Idempotent: true}.Retry(wait, func() error { // missing and uncovered have the outcome
		replies, uncovered = nil, nil
		for g := range w.cfg.Controller.State().Groups() {
			if g.Serving != "" && wanted(g) {
				uncovered = append(uncovered, g.ID)
			}
		}
		missing = w.AskAll(ctx, method, payload, func(b []byte) error {
			var served rpc.Served
			err := rpc.Decode(b, &served)
			if err != nil {
				return err
			}
			replies = append(replies, b)
			uncovered = slices.DeleteFunc(uncovered, func(g state.GroupID) bool { return slices.Contains(served.Groups, g) })
			return nil
		})
		if len(uncovered) > 0 {
			return role.ErrNotServing
		}
		return nil
	})
	for _, b := range replies {
		err := got(b)
		if err != nil {
			missing++
		}
	}
	linked := func(g state.GroupID) bool { return w.Process(w.cfg.Controller.State().ActiveNode(g)) != nil }
	if slices.ContainsFunc(uncovered, linked) { // as with AskAll, the caller counts processes without a link
		return max(missing, 1)
	}
	return missing
}
