package cscftest_test

import (
	"testing"

	"bellwether/controller/state"
)

func TestOnlyItsUsersSetANightSwitch(t *testing.T) {
	runTrunks(t, "until they are removed", func(t *testing.T, c *ims) {
		bob, _, server := c.bob(), c.trunk(1, state.Trunk{}), c.mediaServer(t)
		registered(bob)
		hours := func(by state.NightRight) {
			c.Apply(state.Extension{Number: mainNumber, Hours: &state.OpeningHours{Closed: "alice", NightBy: &by}}.Put())
		}
		const code = "sip:*2803055501000@ims.test"
		hours(state.NightRight{Callees: true, Users: state.Names{"alice"}})
		isRefused(bob, bob.Call("INVITE", code), 403)
		if e, _ := c.State().Extension(mainNumber); e.Hours.Night {
			t.Error("the refused code has closed the number")
		}
		c.incoming(state.Route{Users: []string{bobsNumber}})
		invite := bob.Call("INVITE", code)
		c.converse(bob, server, invite, expectAt(t, server, "INVITE", "sip:annc@ims.test;play=activated;digits=03055501000"))

		c.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "alice"}})
		if e, _ := c.State().Extension(mainNumber); !e.Hours.Night || len(e.Hours.NightBy.Users) > 0 {
			t.Errorf("got %+v by %+v, want the night switch on and no named user", e.Hours, e.Hours.NightBy)
		}
	})
}

func TestARemovedUserIsNotCalledOverATrunk(t *testing.T) {
	runTrunks(t, "as a member or the user of a route", func(t *testing.T, c *ims) {
		bob, provider := c.bob(), c.trunk(1, state.Trunk{})
		registered(bob)
		c.Apply(state.Command{Set: &state.Set{Name: state.AreaCodeSetting, Value: "30"}})
		c.Subscriber("gone", "sip:40022@ims.test")
		c.Apply(ringGroup("60", state.RingAll, "", "40022"))
		c.incoming(state.Route{Users: []string{"sip:40022@ims.test"}})
		c.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "gone"}})
		isRefused(bob, bob.Call("INVITE", "sip:60@ims.test"), 480)
		isRefused(provider, provider.Call("INVITE", "tel:"+mainNumber), 604)
	})
}
