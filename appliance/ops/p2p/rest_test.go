package p2p

import (
	"testing"
	"time"

	"bellwether/controller/api"
)

//test:long
func TestPNsAtRestFallQuietAndListTheirTraffic(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 4, "1001", "1002")
		s := settingsOf(t, ring[0].newToken(t))
		s.Ordinary = true
		ship := start(t, newDir(t), s)
		alice, bob := newPhone(t, "1001", ship, false), newPhone(t, "1002", ring[1], false)
		alice.register(200)
		bob.register(200)
		time.Sleep(3 * time.Minute)
		list, err := ring[0].Client.Ring(t.Context())
		must(t, err)
		for _, m := range list.PNs {
			limit := map[string]int{api.SuperNode: 2500, api.OrdinaryNode: 650}[m.Tier]
			if t.Logf("the %s node %s has %d B/s", m.Tier, m.Address, m.Traffic); m.Traffic == 0 || m.Traffic > limit {
				t.Errorf("want at most %d", limit)
			}
		}
		alice.reaches(bob, uriOf(bob))
	})
}
