//go:build !race || soak

package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
)

// The third node has schema 4 until it is upgraded.
//
//test:long
func TestHoursAndTargetsAreStoredDuringAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			setup: setup{1, 3, state.MethodOne}, voters: 3, t: t, story: &story{active: map[[2]string]string{}},
			random: rand.New(rand.NewPCG(1, 0)), net: virtual.NewNetwork(1),
		}
		c.create()
		t.Cleanup(c.stop)
		third := c.all[2]
		c.all = c.all[:2]
		third.bootOld(4)
		for _, n := range c.all {
			n.boot()
		}
		c.awaitService(state.MinVersion)
		ctx, admin := t.Context(), c.all[0].admin
		done := func(_ any, err error) { t.Helper(); c.must(err) }
		c.set(state.CountrySetting, "DE")
		trunk := api.DefaultTrunk()
		trunk.Name, trunk.Server = "provider", address(102).String()
		done(admin.PutTrunk(ctx, api.TrunkChange{Settings: trunk}))
		done(admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: "+49", Trunk: trunk.Name}}}))
		done(admin.SetRoom(ctx, api.RoomChange{Number: "115"})) // also a service number
		done(admin.SetRingGroup(ctx, api.RingGroupChange{Number: "60", Members: []string{"115"}}))
		done(admin.SetHours(ctx, api.HoursChange{Number: "60", Closed: new("115")}))

		third.powerOff()
		time.Sleep(time.Second)
		c.all = append(c.all, third)
		third.boot()
		c.awaitService(state.Version)
		time.Sleep(time.Second)
		done(admin.RemoveExtension(ctx, api.ExtensionRemoval{Number: "115", Part: api.ExtensionRoom}))
		all, err := admin.Extensions(ctx)
		c.must(err)
		if got, want := fmt.Sprint(all[0].Group.MemberList(), ", by ", all[0].Hours.NightBy), "115 (does not exist), by [callees]"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
