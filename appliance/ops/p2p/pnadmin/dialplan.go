package pnadmin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/backend/userdetails"
	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
)

// freshUsers is how many users of a request are looked up although the directory has them.
const freshUsers = state.MaxRouteUsers

// DialPlan is that of admin.Source.
func (s *Source) DialPlan() api.DialPlanSource { return s.dialPlan() }

// MergeDetails is that of admin.Source.
func (s *Source) MergeDetails(ctx context.Context, all []api.SubscriberUpdate, dryRun bool) (api.MergeResult, error) {
	return userdetails.Store{DialPlan: s.dialPlan, Media: s.Media, Move: s.pn.Directory.MoveUser}.Merge(ctx, all, dryRun)
}

func (s *Source) dialPlan() *trunking.Admin {
	st, sites := s.pn.Directory.DialPlan()
	a := &trunking.Admin{
		State: st, Home: home.Network{Domain: s.cfg.Domain}, Refusal: trunking.Refused, Status: s.pn.Trunks.RingReport, Record: s.Record,
		Ring: &trunking.Ring{
			Network: s.pn.Directory.Network(sites), Members: s.members, PhonesOf: s.phonesOf, Warnings: s.pn.Directory.Overrides,
			Check: func(ctx context.Context, pn string) error {
				if err := s.pn.Directory.CheckTrunkPN(ctx, pn); err != nil {
					return api.Errorf(api.Conflict, "%v", err)
				}
				return nil
			},
			Store: func(ctx context.Context, cmds []state.Command, sites dialplan.Sites) error {
				return unavailable(s.pn.Directory.ChangeDialPlan(ctx, cmds, sites))
			},
		},
	}
	named := 0
	a.Identity = func(name string) (identity string, err error) {
		named++
		identity, a.State, err = s.pn.Directory.ListUser(a.State, name, named <= freshUsers)
		return identity, unavailable(err)
	}
	return a
}

// settings are those that a ring has.
var settings = append([]api.Setting{trunking.DSCPSetting, trunking.RelaySetting, trunking.SRTPSetting}, trunking.Settings...)

// Settings is that of admin.Source.
func (s *Source) Settings(context.Context) (all []api.Setting, _ error) {
	st, sites := s.pn.Directory.DialPlan()
	st = sites.InArea(st, "")
	for _, x := range settings {
		all = append(all, trunking.InForce(st, x))
	}
	return all, nil
}

// Set is that of admin.Source.
func (s *Source) Set(ctx context.Context, name, value string, was *string, within time.Duration) (x api.Setting, err error) {
	st, sites := s.pn.Directory.DialPlan()
	st = sites.InArea(st, "")
	i := slices.IndexFunc(settings, func(x api.Setting) bool { return x.Name == name })
	switch {
	case i < 0:
		return x, api.Errorf(api.NotFound, "a ring has no setting %.60q", name).Advise("list them with 'bellwether settings list'")
	case within != 0:
		return x, admin.ErrTrial
	}
	if now := trunking.InForce(st, settings[i]).Value; was != nil && *was != now {
		return x, api.Errorf(api.Conflict, "%s has been changed to %q meanwhile", name, now).Advise("check it, and set it again")
	}
	if value, err = dialplan.ParseSetting(st, name, value); err != nil {
		return x, api.Errorf(api.Invalid, "setting %s: %v", name, err)
	}
	cmd := state.Command{Set: &state.Set{Name: name, Value: value}}
	if err := cmd.Validate(); err != nil {
		return x, trunking.Refused(err)
	}
	if err := s.pn.Directory.ChangeDialPlan(context.WithoutCancel(ctx), []state.Command{cmd}, sites); err != nil {
		return x, unavailable(err)
	}
	s.Record(ctx, "settings set", name, name+" is "+cmp.Or(value, "the default"))
	now := s.dialPlan()
	x = trunking.InForce(now.Ring.Sites.InArea(now.State, ""), settings[i])
	x.Notes = now.SettingNotes(ctx, name, st)
	return x, nil
}
