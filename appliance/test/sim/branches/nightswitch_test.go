//go:build !race || soak

package branches

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestANightSwitchBelongsToItsCalleesAndNamedUsersInARing(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq, north, ctx := f.branches[0], f.branches[1], f.Context()
		member, named, other := hq.newPhone("21", phone.Answer, nil), north.newPhone("22", phone.Answer, nil), north.newPhone("23", phone.Answer, nil)
		done := func(_ api.DialPlanResult, err error) { f.Helper(); f.must(err); time.Sleep(time.Second) }
		dials := func(d *desk, code string, status int, hours string) {
			f.Helper()
			r, _ := d.Call(ctx, "sip:"+code+"@"+domain, phone.CallOptions{Hold: time.Second})
			time.Sleep(time.Second)
			all, err := hq.admin().DialPlan().Extensions(ctx)
			f.must(err)
			if got := all[0].Hours.State() + " by " + all[0].Hours.NightUsers(); r.Status != status || got != hours {
				f.Errorf("%s of %s: got %d and %q, want %d and %q", code, d.user, r.Status, got, status, hours)
			}
		}
		done(hq.admin().DialPlan().SetRingGroup(ctx, api.RingGroupChange{Number: "60", Members: []string{"21"}}))
		done(hq.admin().DialPlan().SetHours(ctx, api.HoursChange{Number: "60", Closed: new("21")}))
		dials(named, "*2860", 403, "open by callees")
		dials(member, "*2860", 200, "night by callees")

		done(north.admin().DialPlan().SetHours(ctx, api.HoursChange{Number: "60", NightBy: []string{"22", "23"}}))
		dials(member, "*2960", 403, "night by 22, 23")
		dials(named, "*2960", 200, "open by 22, 23")

		for _, d := range []*desk{named, other} {
			f.must(north.Directory.RemoveSubscriber(ctx, d.uri()))
		}
		time.Sleep(time.Second)
		dials(north.newPhone("22", phone.Answer, nil), "*2860", 403, "open by nobody")
	})
}

func TestARingMarksTheInternalTargetsOfAnEarlierVersion(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq, north := f.branches[0], f.branches[1]
		hq.setPassword("115", password)
		f.must(hq.store(
			state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
			state.PutTrunk(state.Trunk{Name: "acme", Server: "sip:192.0.2.9"}), state.PutRoutes(state.Route{Match: "+49", Trunk: "acme"}),
			state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"115", "116117"}, Strategy: state.RingAll, RingSeconds: 2}}.Put()))
		time.Sleep(time.Minute)
		f.must(hq.Directory.RemoveSubscriber(f.Context(), "sip:115@"+domain))
		f.within(time.Minute, func() error {
			all, err := north.admin().DialPlan().Extensions(f.Context())
			if want := []api.CallTarget{{To: "115", Problem: "does not exist"}, {To: "116117"}}; err != nil || !slices.Equal(all[0].Group.Members, want) {
				return fmt.Errorf("the members are %v, %v; want %v", all[0].Group.Members, err, want)
			}
			return nil
		})
	})
}
