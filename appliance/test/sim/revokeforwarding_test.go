//go:build !race || soak

package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// A thief forwards a user's calls abroad, or connects two outside parties and hangs up.
//
//test:long
func TestANewPasswordEndsOutsideCallsAndNamesForwardings(t *testing.T) {
	for _, system := range []string{"cluster", "ring"} {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			inBubble(t, func(t *testing.T, story *story) {
				s := newChainStage(t, story, chain.Site{"site": {system, "nodes=3"}, "21": {"node=2"}}, 1)
				s.must(s.Set(chain.Action{Party: "21", Verb: "forward", Target: "x1"}))
				s.must(s.Set(chain.Action{Party: "21", Verb: "forward-busy", Target: "23"}))
				time.Sleep(time.Second)
				s.connect("22", "21", "x1")
				s.connect("21", "x2", "x2")
				s.party("21").Do(chain.Action{Verb: "transfer", Target: "x3"})
				time.Sleep(time.Second)
				s.party("x3").Do(chain.Action{Verb: "answer"})
				time.Sleep(time.Second)
				s.party("21").HangUp(false)
				time.Sleep(time.Second)
				if !allInCall("x2", "x3")(s) || !allInCall("22", "x1")(s) {
					t.Fatalf("the calls are not up:\n%s", strings.Join(s.ladder, "\n"))
				}

				s.wantForwardingNamed()
				time.Sleep(revokeLimit)
				for _, party := range []string{"22", "x1", "x2", "x3"} {
					if s.inCall(party) {
						t.Errorf("%s is still in a call that 21 pays for", party)
					}
				}
			})
		})
	}
}

// wantForwardingNamed replaces the password of 21 by each kind of request.
func (s *chainStage) wantForwardingNamed() {
	ctx := s.t.Context()
	want := "calls to 21 are forwarded to " + chain.Public("x1") + ", also with a new password; if the user has not set that, run 'bellwether user set 21 --forward off'"
	check := func(command string, warnings []string, err error) {
		others := func(text string) bool { return !strings.Contains(text, "forwarded") }
		if got := strings.Join(slices.DeleteFunc(warnings, others), "\n"); err != nil || got != want {
			s.t.Errorf("%s warns %q, %v; want %q", command, got, err, want)
		}
	}
	stored, err := s.admin.PutSubscriber(ctx, withPassword("21", "first"), true)
	check("subscriber password", stored.Warnings, err)

	notes, err := provisioning.SetUser(ctx, s.admin, api.SubscriberUpdate{NewSubscriber: withPassword("21", "second")})
	check("user set", notes, err)

	rows := []api.SubscriberUpdate{{NewSubscriber: withPassword("21", "third")}, {NewSubscriber: withPassword("23", "third")}}
	imported, err := s.admin.MergeSubscribers(ctx, rows, false, func(api.MergeProgress) {})
	check("subscriber import", provisioning.Notes(imported), err)

	config, err := s.configWith("fourth", "21")
	s.must(err)
	plan, err := s.admin.PlanConfig(ctx, api.ConfigRequest{Config: config})
	check("config apply", plan.Warnings, err)

	if stored, err := s.admin.PutSubscriber(ctx, withPassword("21", "third"), true); err != nil || len(stored.Warnings) > 0 {
		s.t.Errorf("the same password warns %q, %v", stored.Warnings, err)
	}
}
