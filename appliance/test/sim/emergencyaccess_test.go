//go:build !race || soak

package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
)

//test:long
func TestAClusterThatLosesItsWayTo112PagesOnce(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		ctx, admin := c.t.Context(), c.all[1].admin
		warns := func(result any, err error, want string) {
			c.t.Helper()
			if got := fmt.Sprint(result); err != nil || !strings.Contains(got, want) {
				c.t.Errorf("got %s, %v; want %s", got, err, want)
			}
		}
		c.openSmallOffice()
		setting, err := admin.Set(ctx, "dial.country", "")
		warns(setting.Notes, err, "warning: no trunk carries emergency calls: the dial plan has no country")
		c.set("dial.country", "DE")
		menu, err := admin.SetAttendant(ctx, "112", api.AttendantChange{Menu: []byte("menus: {main: {keys: {1: transfer bob}}}")})
		warns(menu.Warnings, err, "calls to 112 go to the emergency services")
		removed, err := admin.RemoveTrunk(ctx, api.TrunkRemoval{Name: "acme", Force: true})
		warns(removed.Warnings, err, "no trunk carries emergency calls")
		time.Sleep(70 * time.Second)
		c.paged("no_emergency_route")
		c.set("dial.no_emergency_calls", "all")
		time.Sleep(2 * time.Second)
		for _, n := range c.all {
			if st, err := n.status(); err != nil || len(st.Alarms) > 0 {
				c.t.Errorf("%v has the alarms %+v, %v", n, st.Alarms, err)
			}
		}
	})
}
