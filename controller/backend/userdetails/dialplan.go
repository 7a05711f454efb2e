package userdetails

import (
	"cmp"
	"context"
	"reflect"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
)

// step is a change that may be refused by itself.
type step struct {
	what   string
	count  *int
	change func() (api.DialPlanResult, error)
}

func (m *merger) mergeDialPlan(ctx context.Context, plan *trunking.Admin, r *row) error {
	for _, s := range m.steps(ctx, plan, r) {
		if err := ctx.Err(); err != nil {
			return err
		}
		result, changed, err := plan.Merge(r.identity, m.dryRun, s.change)
		if err := m.judge(r, s.what, err); err != nil {
			return err
		}
		if !changed {
			continue
		}
		*s.count++
		r.changes = append(r.changes, s.what)
		for _, text := range result.Warnings {
			m.warn(r, "dial_plan", text)
		}
	}
	return nil
}

// steps has the class before the forwardings, whose targets may need it.
func (m *merger) steps(ctx context.Context, plan *trunking.Admin, r *row) (all []step) {
	counts := &m.result.Details
	caller := func(what string, c api.CallerChange) {
		if c.User = r.identity; c != (api.CallerChange{User: c.User}) {
			all = append(all, step{what, &counts.Callers, func() (api.DialPlanResult, error) { return plan.SetCaller(ctx, c) }})
		}
	}
	services := func(what string, c api.ServicesChange) {
		if c.User = r.identity; !reflect.DeepEqual(c, api.ServicesChange{User: c.User}) {
			all = append(all, step{what, &counts.Services, func() (api.DialPlanResult, error) { return plan.SetUserServices(ctx, c) }})
		}
	}
	numbers := func(list []string, change func(ctx context.Context, identity, number string) (api.DialPlanResult, error)) {
		for _, number := range list {
			all = append(all, step{"public number", &counts.PublicNumbers, func() (api.DialPlanResult, error) { return change(ctx, r.identity, number) }})
		}
	}
	c, s := *cmp.Or(r.Details.Caller, new(api.CallerChange)), *cmp.Or(r.Details.Services, new(api.ServicesChange))
	caller("class", api.CallerChange{Class: c.Class})
	caller("caller id", api.CallerChange{CallerID: c.CallerID})
	c.Class, c.CallerID = "", ""
	caller("limits", c)
	numbers(r.Details.RemovePublicNumbers, plan.RemovePublicNumber)
	numbers(r.Details.PublicNumbers, plan.AddPublicNumber)
	services("forwarding", api.ServicesChange{Forward: take(&s.Forward)})
	services("forwarding when busy", api.ServicesChange{ForwardBusy: take(&s.ForwardBusy)})
	services("forwarding on no answer", api.ServicesChange{ForwardNoAnswer: take(&s.ForwardNoAnswer)})
	services("forwarding when unreachable", api.ServicesChange{ForwardUnreachable: take(&s.ForwardUnreachable)})
	services("second target", api.ServicesChange{AlsoRing: take(&s.AlsoRing)})
	services("pickup group", api.ServicesChange{PickupGroup: take(&s.PickupGroup)})
	services("services", s)
	return all
}

// take returns a field, and clears it.
func take(field **string) (value *string) {
	value, *field = *field, nil
	return value
}
