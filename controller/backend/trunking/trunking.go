// Package trunking changes and explains trunks, routes, callers, users' services, ring groups,
// rooms and opening hours, for the admin API.
//
// It decides no call; cscf/service/dialplan does.
//
// Invariants: a change is tried on a copy of the state before any of it is proposed, and no
// result, error or audit entry has a password or a PIN. Failure mode: a change of many routes is
// several log entries, so a lost quorum can leave a part of it; repeating it is safe.
package trunking

import (
	"context"
	"errors"
	"fmt"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/vet"
)

// Admin implements api.DialPlanSource for one request.
type Admin struct {
	State    *state.State
	Home     home.Network
	Propose  func(context.Context, state.Command) error
	Refusal  func(error) error // turns a state.Error into an api.Error
	Record   func(ctx context.Context, what, target, detail string)
	Identity func(name string) (string, error) // the identity that an operator means
	Status   func(context.Context, trunkstatus.Query) (trunkstatus.Report, error)
	// EndCalls, if not nil, ends the calls of a trunk that is about to be removed, and counts them.
	EndCalls func(ctx context.Context, trunk string) (int, error)
	// Ring, if not nil, takes the place of Propose.
	Ring *Ring
	// Numbers, if not nil, has the dead ends of the stored dial plan.
	Numbers *deadend.Watch
	// Rule lets the values pass that are stored already.
	Rule vet.Rule

	staged    []state.Command
	named     []string                    // the users among the targets that are given; see name
	before    *snapshot                   // nil until a change begins
	committed func(*state.DialPlanChange) // is told each part that commit has stored; may be nil
	wanted    func() bool                 // whether commit is to store what is staged; nil: always

	EmergencyNumbers []string // sip.emergency_numbers of this node
}

// stage applies a change to State, and keeps it for commit.
func (a *Admin) stage(change state.DialPlanChange) error {
	return a.stageCommand(state.Command{DialPlan: &change})
}

func (a *Admin) stageCommand(cmd state.Command) error {
	a.beginChange()
	next, results := a.State.Apply(a.State.Index(), []state.Command{cmd})
	if err := results[0].Check(); err != nil {
		return a.Refusal(err)
	}
	a.State, a.staged = next, append(a.staged, cmd)
	return nil
}

// commit proposes the staged changes, also if the client has left.
func (a *Admin) commit(ctx context.Context, what, target, text string) (api.DialPlanResult, error) {
	if a.wanted != nil && !a.wanted() {
		return api.DialPlanResult{Text: text}, nil
	}
	ctx = context.WithoutCancel(ctx)
	propose := a.Propose
	if a.Ring != nil {
		if err := a.Ring.Store(ctx, a.staged, a.Ring.Sites); err != nil {
			return api.DialPlanResult{}, err
		}
		propose = func(context.Context, state.Command) error { return nil }
	}
	for i, cmd := range a.staged {
		if err := propose(ctx, cmd); err != nil {
			if i > 0 {
				a.Record(ctx, what, target, fmt.Sprintf("stopped after %d of %d parts", i, len(a.staged)))
				err = apiError(err).Advise("a part of the change is stored; run the command again")
			}
			return api.DialPlanResult{}, err
		}
		if a.committed != nil {
			a.committed(cmd.DialPlan)
		}
	}
	a.Record(ctx, what, target, text)
	return api.DialPlanResult{Text: text, Warnings: a.changeWarnings(ctx)}, nil
}

// Refused turns a state.Error into an api.Error.
func Refused(err error) error {
	var e *state.Error
	if !errors.As(err, &e) {
		return err
	}
	code := api.Invalid
	switch e.Code {
	case state.NotFound:
		code = api.NotFound
	case state.Exists, state.Conflict:
		code = api.Conflict
	case state.Limit:
		code = api.TooLarge
	case state.NoWorker, state.DiskFull:
		code = api.Unavailable
	}
	return api.Errorf(code, "%s", e.Error())
}

// apiError gives an error without a code the code Invalid.
func apiError(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return api.Errorf(api.Invalid, "%v", err)
}

func countRoutes(n int) string {
	if n == 1 {
		return "1 route"
	}
	return fmt.Sprintf("%d routes", n)
}
