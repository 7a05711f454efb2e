package backend

import (
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
)

// runTakeover carries out a takeover on this node, which knows no leader. All steps are in
// one log entry, so no crash leaves them half done.
func (s *Backend) runTakeover(ctx context.Context, who string, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error) {
	made, done, err := s.beginPlan(ctx, who, r)
	if err != nil {
		return api.PlanResult{}, err
	}
	defer done()
	begun := entry(who, made.Request.Kind, made.Request.Target, planText(made.Plan), "begun")
	err = s.cfg.Controller.TakeOver(append([]state.Command{begun}, made.Commands(time.Now().UnixMilli())...))
	if refusal, ok := errors.AsType[*state.Error](err); ok {
		return api.PlanResult{}, api.Errorf(api.Conflict, "%s", refusal.Text).Advise("nothing was changed; see 'bellwether status'")
	}
	if err == nil {
		err = s.cfg.Controller.AwaitLead(ctx)
	}
	if err != nil {
		return api.PlanResult{}, api.Errorf(api.Code(api.Unknown), "%v", err).Advise("see 'bellwether status', and run this again if there is no quorum")
	}
	return s.endPlan(ctx, who, plan.Run(ctx, made, committed{planner{s, who}}, tell)), nil
}

// committed is the plan.Executor for steps that are in the log already. It waits for their effect.
type committed struct{ planner }

func (e committed) Switch(ctx context.Context, s plan.Switch, now func(api.Outcome)) (plan.Switched, error) {
	now(api.Switching)
	return plan.Switched{}, e.await(ctx, "worker "+s.To+" has not reported the group active", func() bool {
		node, _ := e.p.cfg.Hub.Serving(s.Group)
		return tookEffect(e.p.cfg.Controller.State(), s, node)
	})
}

// tookEffect reports whether a group that is active at a node is past a switch. A failover may
// have moved it on already, to a node that has rejoined.
func tookEffect(st *state.State, s plan.Switch, activeAt string) bool {
	g, _ := st.Group(s.Group)
	return g.Epoch > s.Epoch && activeAt != "" && activeAt == st.ActiveNode(s.Group)
}

func (e committed) Commit(ctx context.Context, c state.Command) error {
	return e.await(ctx, "this node does not hold the address", func() bool {
		return c.MoveAddress == nil || e.p.cfg.Controller.State().Holder(c.MoveAddress.Node) == e.p.cfg.Node && e.p.cfg.Coordinator.Leased()
	})
}

func (e committed) await(ctx context.Context, otherwise string, ok func() bool) error {
	for !ok() {
		// The worker process may have had later entries from the other front, and takes
		// no state until this log is longer.
		_, _ = e.p.cfg.Controller.CommitHere(ctx, nil) // the watchdog commits such entries, too
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %s", plan.ErrUnknown, otherwise)
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

// HandOverVote implements plan.Executor.
func (e planner) HandOverVote(ctx context.Context, node string) error {
	err := e.p.cfg.Controller.HandOverVote(ctx, node)
	if err != nil && !errors.Is(err, consensus.ErrNoSuccessor) {
		return fmt.Errorf("%w: %w", plan.ErrUnknown, err)
	}
	return err
}
