package backend

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
	"bellwether/cscf/service/dialplan"
)

// A user of an outside HSS who has never registered is stored when a change names that user.

const (
	fetchTimeout = 4 * time.Second // for all users of a change
	maxFetches   = 2 * state.MaxGroupMembers
)

// fetchUser has the outside HSS's profile of an identity stored. A refusal has the code NotFound.
func (s *Backend) fetchUser(ctx context.Context, aor string) *api.Error {
	refusal, err := role.Ask(ctx, s.cfg.Hub.Role(s.cfg.Controller.State().DiameterGroup().ID), adminquery.FetchUser, aor)
	switch {
	case err != nil:
		return api.Errorf(api.Unavailable, "fetch %s from the outside HSS: %v", aor, err).Advise("see 'bellwether hss peers', then try again")
	case refusal != "":
		return api.Errorf(api.NotFound, "the outside HSS has no profile for %s: %s", aor, refusal).Advise("a handset that has never registered is named by its IMSI")
	}
	_ = s.cfg.Controller.CatchUp(ctx) // else the user is missing, and the command can be repeated
	return nil
}

// fetchUsers stores those of some names that only an outside HSS knows. If the change then misses
// a name, explain adds the HSS's part to its error.
func (s *Backend) fetchUsers(ctx context.Context, names ...string) (explain func(error) error) {
	var cause *api.Error
	explain = func(err error) error {
		e, ok := errors.AsType[*api.Error](err)
		switch {
		case cause == nil || !ok || e.Code != api.NotFound:
			return err
		case cause.Code == api.NotFound:
			return e.Advise(e.WhatToDo + "; " + cause.WhatToDo)
		}
		return cause
	}
	st := s.cfg.Controller.State()
	var unknown []string
	for _, name := range names {
		aor, err := resolveIdentity(st, s.home(), name)
		if err == nil && !dialplan.Exists(st, aor) && !slices.Contains(unknown, aor) && len(unknown) < maxFetches {
			unknown = append(unknown, aor)
		}
	}
	if len(unknown) == 0 || !keepsUnregistered(st) || !s.hasOutsideHSS(ctx) {
		return explain
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	for _, aor := range unknown {
		if err := s.fetchUser(ctx, aor); err != nil {
			if cause = err; err.Code != api.NotFound {
				break
			}
		}
	}
	return explain
}

// nameOutsideUser lets the change of one user name a user of the outside HSS by any identity, also
// before the first registration. A password is hashed with the IMPI, so it needs that name.
func (s *Backend) nameOutsideUser(ctx context.Context, u *api.SubscriberUpdate) error {
	if _, stored := s.cfg.Controller.State().Subscription(u.IMPI); stored || u.HasPassword() {
		return nil
	}
	name := strings.TrimSuffix(u.IMPI, "@"+s.cfg.Domain)
	explain := s.fetchUsers(ctx, name)
	st := s.cfg.Controller.State()
	if sub, ok := resolveSubscriber(st, s.home(), name); ok && st.External(sub.IMPI) {
		u.IMPI = sub.IMPI
		return nil
	}
	if !s.hasOutsideHSS(ctx) {
		return nil // the merge refuses it
	}
	return explain(noSubscriber(name))
}

// fetchingDialPlan is the dial plan with fetchUsers before the changes that name users.
type fetchingDialPlan struct {
	*trunking.Admin
	s *Backend
}

func (d fetchingDialPlan) SetCaller(ctx context.Context, c api.CallerChange) (api.DialPlanResult, error) {
	explain := d.s.fetchUsers(ctx, c.User)
	result, err := d.s.dialPlan().SetCaller(ctx, c)
	return result, explain(err)
}

func (d fetchingDialPlan) SetUserServices(ctx context.Context, c api.ServicesChange) (api.DialPlanResult, error) {
	explain := d.s.fetchUsers(ctx, c.User)
	result, err := d.s.dialPlan().SetUserServices(ctx, c)
	return result, explain(err)
}

func (d fetchingDialPlan) SetRingGroup(ctx context.Context, c api.RingGroupChange) (api.DialPlanResult, error) {
	explain := d.s.fetchUsers(ctx, c.Members...)
	result, err := d.s.dialPlan().SetRingGroup(ctx, c)
	return result, explain(err)
}

func (d fetchingDialPlan) PutRoutes(ctx context.Context, c api.RouteChange) (api.DialPlanResult, error) {
	var users []string
	for _, r := range c.Routes {
		if !c.DryRun {
			users = append(users, r.Users...)
		}
	}
	explain := d.s.fetchUsers(ctx, users...)
	result, err := d.s.dialPlan().PutRoutes(ctx, c)
	return result, explain(err)
}
