//go:build !race || soak

package sim

import (
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/deskphone"
)

// TestTheCallbackReachesOnlyThePhoneThatCalled has the dispatcher wait for some minutes.
//
//test:long -run ^ring,_never_registered$
func TestTheCallbackReachesOnlyThePhoneThatCalled(t *testing.T) {
	const user, next = "43", "43b"
	for _, system := range []string{"cluster", "ring"} {
		for _, c := range []struct {
			name   string
			habits chain.Habits
			after  func(s *chainStage)
		}{
			{"never registered", chain.Habits{"unregistered"}, func(*chainStage) {}},
			{"a new holder", nil, func(s *chainStage) {
				s.must(removeSubscriber(s, user))
				s.must(s.admin.AddSubscriber(s.t.Context(), withPassword(user, nextPassword), false))
				time.Sleep(time.Second)
				s.passwords[user] = nextPassword
				s.openParty(next, len(s.parties))
				s.must(s.awaitRegistration(next))
			}},
		} {
			t.Run(system+", "+c.name, func(t *testing.T) {
				t.Parallel()
				inBubble(t, func(t *testing.T, story *story) {
					s := newChainStage(t, story, chain.Site{"site": {system}}, 1)
					s.site[user] = append(c.habits, "nat=inner")
					s.must(s.admin.AddSubscriber(t.Context(), withPassword(user, chainPassword), false))
					s.openParty(user, len(s.parties))
					time.Sleep(time.Second)
					s.connect(user, deskphone.EmergencyNumber, "x1")
					s.party(user).HangUp(false)
					c.after(s)
					time.Sleep(5 * time.Minute)

					// The simulated NAT never forgets a flow. A real one does after 30 s.
					if last, ok := s.keptAlive.Load(user); !ok || time.Since(last.(time.Time)) > 30*time.Second {
						t.Errorf("the phone's last keep-alive was at %v", last)
					}
					s.dial("x3", strings.TrimPrefix(s.callbackNumber(user), chain.Public("")))
					if !s.rings(user) {
						t.Error("the phone that has called does not ring")
					}
					if s.agents[next] != nil && s.rings(next) {
						t.Error("the phone of the number's next holder rings")
					}
					s.party("x3").HangUp(true)
					time.Sleep(time.Second)
				})
			})
		}
	}
}
