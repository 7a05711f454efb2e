package trunking

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// reset is the value that removes a caller's own setting.
const reset = "default"

func (a *Admin) subscriber(name string) (state.Subscriber, error) {
	identity, err := a.Identity(name)
	sub, ok := a.State.SubscriptionByIdentity(identity)
	if err == nil && !ok {
		err = api.Errorf(api.NotFound, "there is no subscriber %.80q", name).Advise("see 'bellwether subscriber list'")
	}
	return sub, err
}

func (a *Admin) caller(impi string) api.Caller {
	own := a.State.Caller(impi)
	sub, _ := a.State.Subscription(impi)
	calls, minutes := dialplan.Limits(a.State, impi)
	return api.Caller{
		IMPI: impi, Class: dialplan.Class(a.State, own.Class), OwnClass: own.Class != "",
		CallerID: cmp.Or(own.Number, dialplan.CallerID(a.State, sub, "")), OwnCallerID: own.Number != "",
		MaxCalls: calls, OwnMaxCalls: own.MaxCalls != 0, MaxMinutes: minutes, OwnMaxMinutes: own.MaxMinutes != 0,
		EmergencyCallerID: own.EmergencyNumber, Networks: own.Networks.List(),
	}
}

// Callers returns one user, or all with their own settings.
func (a *Admin) Callers(_ context.Context, user string) (all []api.Caller, err error) {
	if user != "" {
		sub, err := a.subscriber(user)
		return []api.Caller{a.caller(sub.IMPI)}, err
	}
	for c := range a.State.Callers() {
		if c != (state.Caller{IMPI: c.IMPI, Exceptions: c.Exceptions}) {
			all = append(all, a.caller(c.IMPI))
		}
	}
	return all, nil
}

// SetCaller changes a user's class, caller ids, networks or limits.
func (a *Admin) SetCaller(ctx context.Context, change api.CallerChange) (result api.DialPlanResult, err error) {
	own := a.State.Caller(change.User) // the record of an outside HSS's user outlasts the registration
	if own == (state.Caller{IMPI: own.IMPI}) {
		sub, err := a.subscriber(change.User)
		if err != nil {
			return result, err
		}
		own = a.State.Caller(sub.IMPI)
	}
	if own.Class = cmp.Or(change.Class, own.Class); own.Class == reset {
		own.Class = ""
	}
	if err := cmp.Or(a.setCallerID(&own.Number, change.CallerID), a.setCallerID(&own.EmergencyNumber, change.EmergencyCallerID)); err != nil {
		return result, err
	}
	if change.Networks != "" {
		networks, err := api.ParseNetworks(change.Networks)
		if err != nil {
			return result, err
		}
		own.Networks = state.Networks(strings.Join(networks, ","))
	}
	if err := cmp.Or(setLimit(&own.MaxCalls, "calls", change.MaxCalls), setLimit(&own.MaxMinutes, "minutes", change.MaxMinutes)); err != nil {
		return result, err
	}
	own = a.State.WithExceptions(own)
	if err := a.stage(state.DialPlanChange{PutCaller: &own}); err != nil {
		return result, err
	}
	c := a.caller(own.IMPI)
	text := fmt.Sprintf("%s has the class %s and the caller id %s", c.IMPI, c.Class, cmp.Or(c.CallerID, "of the trunk"))
	if change.MaxCalls+change.MaxMinutes != "" {
		text += fmt.Sprintf("; outside calls at once: %s, minutes of each: %s", api.LimitText(c.MaxCalls), api.LimitText(c.MaxMinutes))
	}
	if change.EmergencyCallerID != "" {
		text += "; emergency calls show " + cmp.Or(c.EmergencyCallerID, "the caller id")
	}
	if change.Networks != "" {
		text += "; networks: " + cmp.Or(strings.Join(c.Networks, ", "), api.AnyNetwork)
	}
	return a.commit(ctx, "caller set", c.IMPI, text)
}

// setCallerID takes a number of an api.CallerChange.
func (a *Admin) setCallerID(stored *string, text string) error {
	switch text {
	case "":
	case reset:
		*stored = ""
	default:
		number, err := dialplan.ParseNumber(a.State, text)
		if err := a.Rule.Check(err, *stored); err != nil {
			return apiError(err)
		}
		*stored = number
	}
	return nil
}

// setLimit takes a limit of an api.CallerChange. 0 is refused, since it may be meant as no calls or as no limit.
func setLimit(limit *int, unit, text string) error {
	switch n, err := strconv.Atoi(text); {
	case text == "":
	case text == reset:
		*limit = 0
	case text == api.Unlimited:
		*limit = state.Unlimited
	case err == nil && n > 0:
		*limit = n
	default:
		return api.Errorf(api.Invalid, "the limit of %s is %.40q", unit, text).Advise("give a number from 1, unlimited or default; the class internal forbids outside calls")
	}
	return nil
}
