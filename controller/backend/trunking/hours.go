package trunking

import (
	"context"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/hours"
	"bellwether/cscf/service/reach"
)

func (a *Admin) openingHours(e state.Extension) *api.OpeningHours {
	h := e.Hours
	if h == nil {
		return nil
	}
	return &api.OpeningHours{
		Hours: h.Week, Timezone: h.Timezone, ClosedDays: h.ClosedDays, Closed: a.shownTarget(a.call().Closed, a.identityOf(e.Number), h.Closed),
		Night: h.Night, Open: !reach.IsClosed(h, time.Now()), NightBy: a.nightBy(h.Right()),
	}
}

// hoursProblem says why a number gets no calls to which hours could apply, or is "".
func (a *Admin) hoursProblem(number string) string {
	matches := func(r *state.Route) bool { return !r.Exact() || r.Match == number }
	switch {
	case dialplan.Identity(a.State, a.Home.Domain, number) != "":
	case !isPublic(number):
		return noSuchTarget
	case !slices.ContainsFunc(slices.Concat(a.State.MatchRoutes(nil, true, number)...), matches):
		return "has no incoming route"
	}
	return ""
}

func hoursText(e api.Extension) string { return fmt.Sprintf("%s is %s", title(e), e.Hours) }

func errNoHours(e state.Extension) error {
	return api.Errorf(api.NotFound, "%.60q has no opening hours", e.Number).Advise("see 'bellwether hours list' and 'bellwether hours set --help'")
}

// SetHours adds or changes the opening hours of a number.
func (a *Admin) SetHours(ctx context.Context, c api.HoursChange) (result api.DialPlanResult, err error) {
	e, err := a.readExtension(c.Number)
	if err != nil {
		return result, err
	}
	if e.Empty() && a.hoursProblem(e.Number) == noSuchTarget {
		return result, api.Errorf(api.NotFound, "%.60q does not exist", c.Number).Advise("give a user, a group, a room, an attendant or a public number")
	}
	h, added := state.OpeningHours{NightBy: a.initialNightRight()}, e.Hours == nil
	assign(&h, e.Hours)
	storedZone := h.Timezone
	assign(&h.Week, c.Hours)
	assign(&h.Timezone, c.Timezone)
	assign(&h.ClosedDays, c.ClosedDays)
	h.Timezone = hours.ZoneName(h.Timezone)
	if _, err := hours.Parse(h.Week, h.Timezone, h.ClosedDays); err != nil {
		return result, apiError(err)
	}
	if err := a.Rule.Check(hours.CheckZone(h.Timezone), storedZone); err != nil {
		return result, apiError(err)
	}
	if err := a.setTarget(&h.Closed, a.identityOf(e.Number), c.Closed); err != nil {
		return result, err
	}
	if h.Closed == "" {
		return result, api.Errorf(api.Invalid, "opening hours need a target for the calls outside them").Advise("give such as --closed mailbox:21")
	}
	if len(c.NightBy) > 0 {
		if h.NightBy, err = a.readNightBy(c.NightBy, h.NightBy); err != nil {
			return result, err
		}
	}
	e.Hours = &h
	result, err = a.putExtension(ctx, "hours set", e, func(e api.Extension) string {
		return hoursText(e) + "; night switch by " + e.Hours.NightUsers()
	})
	if err == nil && (added || len(c.NightBy) > 0) {
		result.Warnings = append(result.Warnings, a.nightWarnings(e)...)
	}
	return result, err
}

// SetNight sets the night switch of a number that has opening hours.
func (a *Admin) SetNight(ctx context.Context, c api.NightSwitch) (api.DialPlanResult, error) {
	e := a.extension(c.Number)
	if e.Hours == nil {
		return api.DialPlanResult{}, errNoHours(e)
	}
	e.Hours = new(*e.Hours)
	e.Hours.Night = c.On
	return a.putExtension(ctx, "hours night", e, hoursText)
}

func (a *Admin) removeHours(ctx context.Context, e state.Extension) (api.DialPlanResult, error) {
	if e.Hours == nil {
		return api.DialPlanResult{}, errNoHours(e)
	}
	e.Hours = nil
	return a.putExtension(ctx, "hours remove", e, func(e api.Extension) string { return title(e) + " is always open" })
}
