//go:build !race || soak

package sim

import (
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
)

// The provider refuses both the caller's number and that of the user who forwards.
//
//test:long
func TestTheFailureOfAForwardingNamesTheTrunk(t *testing.T) {
	for name, habits := range map[string]chain.Habits{"in a cluster": nil, "in a ring": {"ring", "nodes=3"}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, story *story) {
				s := newChainStage(t, story, chain.Site{"site": habits, "provider": {"screens"}}, 1)
				for _, user := range []string{"21", "22"} {
					_, err := s.admin.SetCaller(t.Context(), api.CallerChange{User: user, CallerID: "+498912345" + user})
					s.must(err)
				}
				for _, a := range []chain.Action{{Party: "22", Verb: "forward", Target: "x2"}, {Party: "x1", Verb: "dial", Target: "22"}, {Party: "21", Verb: "dial", Target: "22"}} {
					time.Sleep(2 * time.Second)
					_, err := s.Do(a)
					s.must(err)
				}
				time.Sleep(2 * time.Second)
				page, err := s.admin.Failures(t.Context(), api.FailureQuery{Refused: true, Match: "INVITE"})
				s.must(err)
				if len(page.Failures) != 2 {
					t.Errorf("the failures are %+v, want one for each caller", page.Failures)
				}
				for _, f := range page.Failures {
					if !strings.Contains(f.Cause, "trunk provider: Forbidden") {
						t.Errorf("the failure is %+v", f)
					}
				}
			})
		})
	}
}
