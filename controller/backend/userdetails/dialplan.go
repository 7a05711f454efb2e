package userdetails

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
)

// step is a change that may be refused by itself.
type step struct {
	what    string
	setting string // of api.ImportSettings; "": only api.OverwriteAll names it
	count   *int
	change  func() (api.DialPlanResult, error)
}

func (m *merger) mergeDialPlan(ctx context.Context, plan *trunking.Admin, r *row) error {
	if err := m.tighten(ctx, plan, r); err != nil {
		return err
	}
	for _, s := range m.steps(ctx, plan, r.identity, r.Details) {
		err := ctx.Err()
		switch {
		case err != nil:
		case r.Overwrites(s.setting):
			_, err = m.store(plan, r, s)
		default:
			err = m.keep(plan, r, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// tighten stores the restrictions of a row in the settings that it does not overwrite.
func (m *merger) tighten(ctx context.Context, plan *trunking.Admin, r *row) error {
	if r.Overwrites(api.OverwriteAll) {
		return nil
	}
	tighter, err := tightening(ctx, plan, r)
	if err != nil {
		return m.judge(r, "restrictions", err)
	}
	for _, s := range m.steps(ctx, plan, r.identity, tighter) {
		if r.Overwrites(s.setting) {
			continue
		}
		changed, err := m.store(plan, r, s)
		if err != nil {
			return err
		}
		if changed {
			r.tightened = append(r.tightened, s.setting)
		}
	}
	return nil
}

// store runs a step. Its refusal is a warning.
func (m *merger) store(plan *trunking.Admin, r *row, s step) (changed bool, _ error) {
	result, changed, err := plan.Merge(r.identity, m.dryRun, s.change)
	if isRefusal(err) && r.isNew && slices.Contains(restrictions, s.setting) {
		m.result.Incomplete = append(m.result.Incomplete, r.IMPI)
		m.result.Warnings.Add(s.setting+"_refused", r.Line, "%s cannot register until an import stores its %s: %v", r.IMPI, s.what, err)
		return false, nil
	}
	if !changed {
		return false, m.judge(r, s.what, err)
	}
	*s.count++
	r.changes = append(r.changes, s.what)
	for _, text := range result.Warnings {
		m.warn(r, "dial_plan", text)
	}
	return true, nil
}

// restrictions are the settings without which a new user gets no working account.
var restrictions = []string{"class", "emergency_caller_id", "networks", "max_calls", "max_minutes", "withhold"}

// keep stores nothing, and notes the setting of a step if the row has another value.
func (m *merger) keep(plan *trunking.Admin, r *row, s step) error {
	before := plan.State
	_, differs, err := plan.Merge(r.identity, true, s.change)
	plan.State = before
	if err != nil && !isRefusal(err) {
		return m.judge(r, s.what, err)
	}
	if differs || err != nil {
		m.noteKept(r, cmp.Or(s.setting, api.OverwriteAll))
	}
	return nil
}

// steps has the class before the forwardings, whose targets may need it.
func (m *merger) steps(ctx context.Context, plan *trunking.Admin, identity string, d api.UserDetails) (all []step) {
	counts := &m.result.Details
	caller := func(what, setting string, c api.CallerChange) {
		if c.User = identity; c != (api.CallerChange{User: c.User}) {
			all = append(all, step{what, setting, &counts.Callers, func() (api.DialPlanResult, error) { return plan.SetCaller(ctx, c) }})
		}
	}
	services := func(what, setting string, c api.ServicesChange) {
		if c.User = identity; !reflect.DeepEqual(c, api.ServicesChange{User: c.User}) {
			all = append(all, step{what, setting, &counts.Services, func() (api.DialPlanResult, error) { return plan.SetUserServices(ctx, c) }})
		}
	}
	numbers := func(list []string, change func(ctx context.Context, identity, number string) (api.DialPlanResult, error)) {
		for _, number := range list {
			all = append(all, step{"public number", "number", &counts.PublicNumbers, func() (api.DialPlanResult, error) { return change(ctx, identity, number) }})
		}
	}
	c, s := *cmp.Or(d.Caller, new(api.CallerChange)), *cmp.Or(d.Services, new(api.ServicesChange))
	caller("class", "class", api.CallerChange{Class: c.Class})
	caller("networks", "networks", api.CallerChange{Networks: c.Networks})
	caller("emergency caller id", "emergency_caller_id", api.CallerChange{EmergencyCallerID: c.EmergencyCallerID})
	caller("caller id", "caller_id", api.CallerChange{CallerID: c.CallerID})
	caller("limit of calls", "max_calls", api.CallerChange{MaxCalls: c.MaxCalls})
	caller("limit of minutes", "max_minutes", api.CallerChange{MaxMinutes: c.MaxMinutes})
	numbers(d.RemovePublicNumbers, plan.RemovePublicNumber)
	numbers(d.PublicNumbers, plan.AddPublicNumber)
	services("forwarding", "forward", api.ServicesChange{Forward: take(&s.Forward)})
	services("forwarding when busy", "forward_busy", api.ServicesChange{ForwardBusy: take(&s.ForwardBusy)})
	services("forwarding on no answer", "forward_no_answer", api.ServicesChange{ForwardNoAnswer: take(&s.ForwardNoAnswer)})
	services("forwarding when unreachable", "forward_unreachable", api.ServicesChange{ForwardUnreachable: take(&s.ForwardUnreachable)})
	services("second target", "also_ring", api.ServicesChange{AlsoRing: take(&s.AlsoRing)})
	services("pickup group", "pickup_group", api.ServicesChange{PickupGroup: take(&s.PickupGroup)})
	services("ring time", "ring", api.ServicesChange{RingSeconds: take(&s.RingSeconds)})
	services("do not disturb", "dnd", api.ServicesChange{DoNotDisturb: take(&s.DoNotDisturb)})
	services("call waiting", "call_waiting", api.ServicesChange{NoCallWaiting: take(&s.NoCallWaiting)})
	services("withheld number", "withhold", api.ServicesChange{Withhold: take(&s.Withhold)})
	services("services", "", s)
	return all
}

// take returns a field, and clears it.
func take[T any](field **T) (value *T) {
	value, *field = *field, nil
	return value
}
