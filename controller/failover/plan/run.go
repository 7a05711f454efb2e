package plan

import (
	"context"
	"errors"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// ErrUnknown means that an action may or may not have taken effect.
var ErrUnknown = errors.New("the outcome is unknown")

// Executor does what steps say. An error that is not ErrUnknown means that the
// action changed nothing.
type Executor interface {
	// Switch has another worker serve a group. It calls now when it begins to
	// drain, and to switch.
	Switch(ctx context.Context, s Switch, now func(api.Outcome)) (Switched, error)
	// Commit commits a command.
	Commit(ctx context.Context, c state.Command) error
	// Transfer hands the lead over.
	Transfer(ctx context.Context, to string) error
	// Remove takes a controller out of those that count.
	Remove(ctx context.Context, controller string) error
	// ChangeMembership commits a change of the members.
	ChangeMembership(ctx context.Context, change membership.Change) error
	// HandOverVote has another node vote in the place of this one.
	HandOverVote(ctx context.Context, node string) error
	// Confirm asks the nodes again for the copies on which a plan counts.
	Confirm(ctx context.Context, holders *Holders) error
	// ServeAlone lets a worker of this node serve alone, or ends that.
	ServeAlone(ctx context.Context, worker string, on bool) error
}

// Switched is what was measured while a group changed its server.
type Switched struct {
	Outage   time.Duration // for which nobody served it
	Handover *api.Handover // nil: nobody could count
}

// Run takes the steps of a plan one after the other. The first one that fails
// ends it: what the steps before it did is undone where all of it can be (rolled
// back), else it stays and the steps say what was done (stopped). tell hears of
// each step as it goes on; groups may be without a server while it is called, so
// it must not wait for anything.
func Run(ctx context.Context, p *Plan, e Executor, tell func(api.PlanProgress)) api.PlanResult {
	out := api.PlanResult{Plan: p.Plan, Result: api.Done, Steps: []api.StepResult{}}
	for i, a := range p.Actions {
		r := api.StepResult{Text: a.Text, Result: api.NotTried}
		if out.Result == api.Done {
			now := func(o api.Outcome) { tell(api.PlanProgress{Step: i + 1, Text: a.Text, State: o}) }
			now(api.Requested)
			done, err := a.run(ctx, e, now)
			r.OutageMS, r.Handover = float64(done.Outage.Microseconds())/1000, done.Handover
			out.OutageMS, out.Handover = max(out.OutageMS, r.OutageMS), out.Handover.Add(r.Handover)
			switch {
			case err == nil:
				r.Result = api.Done
			case errors.Is(err, ErrUnknown):
				r.Result, out.Result = api.Unknown, api.Unknown
			default:
				r.Result = api.RolledBack
			}
			if err != nil {
				r.Error, out.Error = err.Error(), err.Error()
			}
			tell(api.PlanProgress{Step: i + 1, Text: a.Text, State: r.Result, OutageMS: r.OutageMS, Error: r.Error})
			if r.Result == api.RolledBack {
				out.Result = undo(ctx, p.Actions[:i], out.Steps, e, tell)
			}
		}
		out.Steps = append(out.Steps, r)
	}
	return out
}

// undo takes steps that were done back, the last one first.
func undo(ctx context.Context, done []Step, results []api.StepResult, e Executor, tell func(api.PlanProgress)) api.Outcome {
	for _, s := range done {
		if s.undo == nil {
			return api.Stopped
		}
	}
	for i := len(done) - 1; i >= 0; i-- {
		if err := e.Commit(ctx, *done[i].undo); err != nil {
			results[i].Result = api.Unknown
			tell(api.PlanProgress{Step: i + 1, Text: done[i].Text, State: api.Unknown, Error: err.Error()})
			return api.Unknown
		}
		results[i].Result = api.RolledBack
		tell(api.PlanProgress{Step: i + 1, Text: done[i].Text, State: api.RolledBack})
	}
	return api.RolledBack
}

func (s Step) run(ctx context.Context, e Executor, now func(api.Outcome)) (Switched, error) {
	if s.Holders != nil {
		if err := e.Confirm(ctx, s.Holders); err != nil {
			return Switched{}, err
		}
	}
	switch {
	case s.Switch != nil:
		return e.Switch(ctx, *s.Switch, now)
	case s.Command != nil:
		return Switched{}, commit(ctx, e, *s.Command)
	case s.Transfer != nil:
		return Switched{}, e.Transfer(ctx, s.Transfer.To)
	case s.Remove != nil:
		return Switched{}, e.Remove(ctx, s.Remove.Controller)
	case s.Change != nil:
		return Switched{}, e.ChangeMembership(ctx, s.Change)
	case s.HandOver != "":
		return Switched{}, e.HandOverVote(ctx, s.HandOver)
	case s.Alone != nil:
		return Switched{}, e.ServeAlone(ctx, s.Alone.Worker, s.Alone.On)
	}
	return Switched{}, nil
}

// commit commits the command of a step. A service address returns to its node by itself once
// earlier steps have brought the node's groups home, and then need not be moved.
func commit(ctx context.Context, e Executor, c state.Command) error {
	err := e.Commit(ctx, c)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Code == api.Conflict && c.MoveAddress != nil {
		node := c.MoveAddress.Node
		stay := &state.MoveAddress{Node: node, From: node, To: node} // is refused unless the address is there
		if node != c.MoveAddress.From && e.Commit(ctx, state.Command{MoveAddress: stay}) == nil {
			return nil
		}
	}
	return err
}
