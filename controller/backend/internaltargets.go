package backend

import (
	"context"
	"slices"

	"bellwether/controller/consensus"
	"bellwether/cscf/service/reach"
)

// finishUpgrade raises the cluster's schema, and then marks the internal targets that an earlier
// one has stored. The next leader continues after a failure.
func (s *Backend) finishUpgrade(ctx context.Context, l consensus.Leadership) {
	s.cfg.Controller.FinishUpgrade(ctx, l)
	st := s.cfg.Controller.State()
	call := reach.Call{State: st, Domain: s.cfg.Domain}
	for _, cmd := range call.MarkInternal(slices.Collect(st.AllMMTel()), slices.Collect(st.Extensions())) {
		if err := s.Propose(ctx, cmd); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("mark the internal targets of a user or a number", "err", err)
		}
	}
}
