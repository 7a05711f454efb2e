package configure

import (
	"cmp"
	"context"
	"reflect"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
)

// forwarding is a field of a user that names a target.
type forwarding struct {
	name   string
	text   *string
	stored api.CallTarget
	change func(c *api.ServicesChange) **string
}

func forwardings(u *api.ConfigUser, s api.UserServices) []forwarding {
	return []forwarding{
		{"forward", &u.Forward, s.Forward, func(c *api.ServicesChange) **string { return &c.Forward }},
		{"forward-busy", &u.ForwardBusy, s.ForwardBusy, func(c *api.ServicesChange) **string { return &c.ForwardBusy }},
		{"forward-no-answer", &u.ForwardNoAnswer, s.ForwardNoAnswer, func(c *api.ServicesChange) **string { return &c.ForwardNoAnswer }},
		{"forward-unreachable", &u.ForwardUnreachable, s.ForwardUnreachable, func(c *api.ServicesChange) **string { return &c.ForwardUnreachable }},
		{"also-ring", &u.AlsoRing, s.AlsoRing, func(c *api.ServicesChange) **string { return &c.AlsoRing }},
	}
}

// switchIf returns the value of a Switch in an export, where it is not the default.
func switchIf(set bool, value api.Switch) api.Switch {
	if set {
		return value
	}
	return ""
}

// is returns whether a Switch has a value; nil if it is not named.
func is(s, value api.Switch) *bool {
	if s == "" {
		return nil
	}
	return new(s == value)
}

func addServices(e *export, u *api.ConfigUser, s api.UserServices) {
	for _, f := range forwardings(u, s) {
		*f.text = e.target("user "+u.User, f.name, f.stored)
	}
	u.PickupGroup, u.Ring, u.Block = s.PickupGroup, api.Seconds(s.RingSeconds), append([]string(nil), s.Blocked...)
	u.DND, u.CallWaiting = switchIf(s.DoNotDisturb, api.On), switchIf(s.NoCallWaiting, api.Off)
	u.Withhold, u.BlockAnonymous = switchIf(s.Withhold, api.On), switchIf(s.BlockAnonymous, api.On)
}

// userDiffers is differs for the details of a user, which a new one has only if the file gives some.
func (t *trial) userDiffers(name string, fields ...string) bool {
	if _, exists := t.before.objects[name]; exists {
		return t.differs(name, fields...)
	}
	return !satisfies(reflect.ValueOf(api.ConfigUser{}), t.named[name], fields)
}

func (t *trial) tryCaller(name string, u *api.ConfigUser) {
	if !t.userDiffers(name, "class", "caller-id", "emergency-caller-id", "networks", "max-calls", "max-minutes") {
		return
	}
	const reset = "default"
	change := api.CallerChange{
		User: t.plan.DefaultIdentity(t.impi(u)), Class: cmp.Or(u.Class, reset), CallerID: cmp.Or(u.CallerID, reset), MaxCalls: cmp.Or(u.MaxCalls, reset), MaxMinutes: cmp.Or(u.MaxMinutes, reset),
	}
	change.EmergencyCallerID = u.EmergencyCallerID
	if u.EmergencyCallerID == api.ConfigNone {
		change.EmergencyCallerID = reset
	}
	if u.Networks != nil {
		change.Networks = cmp.Or(strings.Join(u.Networks, ","), api.AnyNetwork)
	}
	t.dial(name, "", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
		return plan.SetCaller(ctx, change)
	})
}

// tryServices makes a step of each target, so that a problem has its field.
func (t *trial) tryServices() {
	for i := range t.request.Config.Users {
		u := &t.request.Config.Users[i]
		name := t.nameOf(u)
		set := func(field string, change api.ServicesChange) {
			change.User = t.plan.DefaultIdentity(t.impi(u)) // the IMPI may spell another user's identity
			t.dial(name, field, func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
				return plan.SetUserServices(ctx, change)
			})
		}
		if t.userDiffers(name, "pickup-group", "ring", "dnd", "call-waiting", "withhold", "block-anonymous", "block") {
			change := api.ServicesChange{
				PickupGroup: &u.PickupGroup, RingSeconds: new(int(u.Ring)), Block: u.Block,
				DoNotDisturb: is(u.DND, api.On), NoCallWaiting: is(u.CallWaiting, api.Off), Withhold: is(u.Withhold, api.On), BlockAnonymous: is(u.BlockAnonymous, api.On),
			}
			if u.Block != nil {
				change.Unblock = []string{"all"}
			}
			set("", change)
		}
		for _, f := range forwardings(u, api.UserServices{}) {
			if *f.text != "" && t.userDiffers(name, f.name) {
				var change api.ServicesChange
				*f.change(&change) = f.text
				set(f.name, change)
			}
		}
	}
}
