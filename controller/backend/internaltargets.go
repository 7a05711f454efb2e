package backend

import (
	"context"
	"slices"

	"bellwether/controller/consensus"
	"bellwether/controller/state"
	"bellwether/cscf/service/reach"
)

// finishUpgrade raises the cluster's schema, and then marks the internal targets that an earlier
// one has stored. The next leader continues after a failure.
func (s *Backend) finishUpgrade(ctx context.Context, l consensus.Leadership) {
	s.cfg.Controller.FinishUpgrade(ctx, l)
	st := s.cfg.Controller.State()
	call := reach.Call{State: st, Domain: s.cfg.Domain}
	cmds := call.MarkInternal(slices.Collect(st.AllMMTel()), slices.Collect(st.Extensions()))
	for _, g := range st.AgentGroups() {
		if !slices.Equal(call.InternalAgents(g, false), st.InternalAgents(g.Name)) {
			cmds = append(cmds, s.putMarked(g, false))
		}
	}
	for _, cmd := range cmds {
		if err := s.Propose(ctx, cmd); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("mark the internal targets of a user or a number", "err", err)
		}
	}
}

// putMarked returns the command that stores a valid agent group, with the marks of its internal targets.
func (s *Backend) putMarked(g state.AgentGroup, named bool) state.Command {
	put, _ := g.Put(s.call().InternalAgents(g, named)...) // marks make no group invalid
	return put
}

func (s *Backend) call() reach.Call {
	return reach.Call{State: s.cfg.Controller.State(), Domain: s.cfg.Domain}
}
