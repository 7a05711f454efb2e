package pnadmin

import (
	"context"
	"sync"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/backend/userdetails"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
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
		State: st, Home: home.Network{Domain: s.cfg.Domain}, Refusal: trunking.Refused, Status: s.trunkReport, Record: s.Record, Numbers: s.numbers,
		Ring: &trunking.Ring{
			Network: s.pn.Directory.Network(sites), Members: s.members, PhonesOf: s.phonesOf, Warnings: s.pn.Directory.Overrides,
			Names: s.pn.Directory.Names(),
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

// trunkReport is that of the ring, and tells a trunk whose PN is gone from one whose PN is down.
func (s *Source) trunkReport(ctx context.Context, q trunkstatus.Query) (trunkstatus.Report, error) {
	report, err := s.pn.Trunks.RingReport(ctx, q)
	_, sites := s.pn.Directory.DialPlan()
	members := sync.OnceValue(func() map[string]bool { return s.members(ctx) })
	for i, t := range report.Trunks {
		if t.State != trunkstatus.Unknown {
			continue
		}
		pn := sites.Trunks[t.Name].PN
		if _, member := members()[pn]; !member {
			report.Trunks[i].Cause = "PN " + pn + " is not in the ring any more; move the trunk with 'bellwether trunk set " + t.Name + " --pn PN'"
		}
	}
	return report, err
}
