package userdetails

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
)

// The restrictions of a row also apply to an existing user, without --overwrite: where the row and
// what is stored differ, the user gets what both allow. An exception that an operator has made since
// stays, and so does what the user can set from a phone.

// tightening returns the restrictions that a row adds to those of its user.
func tightening(ctx context.Context, plan *trunking.Admin, r *row) (d api.UserDetails, _ error) {
	if r.Details.Caller == nil {
		return d, nil
	}
	stored, err := plan.Callers(ctx, r.identity)
	if err != nil {
		return d, err
	}
	given := *r.Details.Caller
	if r.GuessedClass {
		given.Class = ""
	}
	tighter := tighterCaller(stored[0], given)
	d.Caller = new(withoutExceptions(tighter, plan.State.Caller(stored[0].IMPI).Exceptions))
	return d, nil
}

func withoutExceptions(c api.CallerChange, exceptions state.Exceptions) api.CallerChange {
	for restriction, field := range map[state.Exceptions]*string{
		state.ExceptClass: &c.Class, state.ExceptMaxCalls: &c.MaxCalls, state.ExceptMaxMinutes: &c.MaxMinutes,
		state.ExceptNetworks: &c.Networks, state.ExceptEmergencyNumber: &c.EmergencyCallerID,
	} {
		if exceptions.Has(restriction) {
			*field = ""
		}
	}
	return c
}

// tighterCaller returns the part of a change that loosens nothing.
func tighterCaller(stored api.Caller, given api.CallerChange) (c api.CallerChange) {
	if rank := slices.Index(state.Classes, given.Class); rank >= 0 && rank <= slices.Index(state.Classes, stored.Class) {
		c.Class = given.Class
	}
	if stored.EmergencyCallerID == "" {
		c.EmergencyCallerID = given.EmergencyCallerID
	}
	c.MaxCalls = lowerLimit(stored.MaxCalls, given.MaxCalls)
	c.MaxMinutes = lowerLimit(stored.MaxMinutes, given.MaxMinutes)
	// Lists that have no address in common would lock the user out, so the stored one stays.
	if networks, err := api.ParseNetworks(given.Networks); err == nil {
		both, _ := state.Networks(strings.Join(stored.Networks, ",")).Intersect(state.Networks(strings.Join(networks, ",")))
		c.Networks = string(both)
	}
	return c
}

// lowerLimit returns a given limit, or "" if it exceeds the stored one, of which 0 is none.
func lowerLimit(stored int, given string) string {
	if n, err := strconv.Atoi(given); err == nil && n > 0 && (stored == 0 || n <= stored) {
		return given
	}
	return ""
}

// withoutBarredMail returns a change of a mailbox that also removes the addresses which may get no recordings.
func withoutBarredMail(old api.Mailbox, c api.MailboxChange, barred []string) (_ api.MailboxChange, removes bool) {
	isBarred := func(address string) bool {
		return slices.ContainsFunc(barred, func(b string) bool { return strings.EqualFold(b, address) })
	}
	if !slices.ContainsFunc(old.Email, isBarred) {
		return c, false
	}
	if c.Email == nil {
		c.Email = slices.DeleteFunc(slices.Clone(old.Email), isBarred)
	}
	if len(c.Email) == 0 {
		c.EmailOnly = new(false)
	}
	return c, true
}

// warnOfTightening names the settings of an existing user that a row has restricted.
func (m *merger) warnOfTightening(r *row) {
	if len(r.tightened) > 0 {
		m.result.Warnings.Add("restricted", r.Line, "%s is restricted by its row: %s", r.IMPI, strings.Join(r.tightened, ", "))
	}
}
