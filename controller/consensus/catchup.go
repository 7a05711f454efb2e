package consensus

import (
	"context"
	"net/http"
	"time"

	"bellwether/controller/state"
)

// CatchUp waits until the local copy shows every command that any member had reported
// as done before the call. It fails with ErrNoLeader if none is known, or when ctx
// ends. A leader that is deposed and does not know yet may miss its successor's.
func (c *Controller) CatchUp(ctx context.Context) error {
	if leader, _ := c.Leader(); leader == c.cfg.Node {
		return nil
	}
	return c.catchUpWithLeader(ctx)
}

func (c *Controller) catchUpWithLeader(ctx context.Context) error {
	var index uint64
	// Not by the connections that leases need.
	err := c.askLeader(ctx, struct{}{}, func(ctx context.Context, leader string, body []byte) error {
		return c.askBy(ctx, c.client, leader, appliedPath, body, &index)
	})
	if err == nil {
		_, err = c.Wait(ctx, func(s *state.State) bool { return s.Index() >= index })
	}
	return err
}

func (c *Controller) answerApplied(w http.ResponseWriter, r *http.Request) {
	select {
	case <-c.replayed:
		answer(w, c.State().Index(), nil)
	case <-r.Context().Done():
	case <-c.ctx.Done():
		answer(w, nil, errNotServing)
	case <-time.After(attemptTimeout):
		answer(w, nil, errNotServing)
	}
}
