//go:build !race || soak

package branches

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/pn/directory"
)

// The ring is switched off while the year passes, which shows too that it keeps what nobody has removed.
//
//test:long
func TestAPNThatWasAwayForAYearBringsNothingRemovedBack(t *testing.T) {
	for name, ordinary := range map[string]int{"a super node": 0, "an ordinary node": 1} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3-ordinary, ordinary, 0, func(f *firm) {
				hq, spare := f.branches[0], f.branches[2]
				for _, user := range []string{"21", "22", "23"} {
					f.must(spare.putUser(user, "", password))
					d := spare.newDesk(user, password)
					if status := d.registration(); status != 200 {
						f.Fatalf("%s registers with %d", user, status)
					}
					d.Close()
				}
				trunk := api.DefaultTrunk()
				trunk.Name, trunk.Server = "old", "sip:192.0.2.9"
				f.must(failure(hq.admin().DialPlan().PutTrunk(f.Context(), api.TrunkChange{Settings: trunk})))
				time.Sleep(time.Minute)
				saved, _ := hq.Directory.Users(f.Context(), directory.UserQuery{Secrets: true})
				spare.kill()
				time.Sleep(time.Minute)
				f.must(hq.removeUser("21"))
				f.must(hq.removeUser("22"))
				f.must(hq.putUser("22", "", "of the next holder"))
				f.must(failure(hq.admin().DialPlan().RemoveTrunk(f.Context(), api.TrunkRemoval{Name: "old"})))
				time.Sleep(time.Minute)
				for _, b := range f.without(spare) {
					b.kill()
				}
				time.Sleep(360 * 24 * time.Hour)
				for _, b := range f.branches {
					b.start()
				}
				time.Sleep(5 * time.Minute)

				plan, err := hq.Directory.PlanRestore(f.Context(), directory.Saved{Users: saved})
				if want := "[21@" + domain + "]"; err != nil || fmt.Sprint(plan.Locked) != want {
					f.Errorf("a restore leaves out the passwords of %v, %v; want %s", plan.Locked, err, want)
				}
				for _, b := range f.branches {
					page, err := b.admin().Subscribers(f.Context(), api.SubscriberQuery{Limit: 5})
					f.must(err)
					var users []string
					for _, s := range page.Subscribers {
						users = append(users, s.IMPI)
					}
					if want := fmt.Sprintf("[22@%s 23@%[1]s]", domain); fmt.Sprint(users) != want {
						f.Errorf("%v has the users %v, want %s", b, users, want)
					}
					st, _ := b.Directory.DialPlan()
					if _, back := st.Trunk("old"); back || st.HolderOf("sip:21@"+domain) != 0 {
						f.Errorf("the dial plan of %v has the removed trunk (%t), or user", b, back)
					}
					for user, want := range map[string]bool{"21": false, "22": false, "23": true} {
						if status := b.newDesk(user, password).registration(); (status == 200) != want {
							f.Errorf("at %v, the first password of %s gets %d", b, user, status)
						}
					}
				}
			})
		})
	}
}
