//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
)

// atEachSite plays a story in an office without public numbers, on a cluster and on a ring.
func atEachSite(t *testing.T, target string, play func(s numberStage)) {
	for mode, habits := range numberSites {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			inBubble(t, func(t *testing.T, story *story) {
				s := numberStage{newChainStage(t, story, chain.Site{"site": habits}, 1), target}
				s.clearNumbers()
				play(s)
			})
		})
	}
}

func (s numberStage) route(routes ...api.Route) {
	time.Sleep(time.Second) // a ring lists a new target a moment later
	s.warned(s.admin.PutRoutes(s.Context, api.RouteChange{Routes: routes}))
	time.Sleep(time.Second)
}

//test:long
func TestANewGroupHasNothingOfTheLastOnesMailbox(t *testing.T) {
	atEachSite(t, "mailbox:61", func(s numberStage) {
		s.provideGroupMailbox("61", api.MailboxChange{PIN: "7391", Members: []string{"24"}})
		s.route(api.Route{Match: chain.Public(byRoute), Voicemail: "61"})
		s.must(wantTrue(s.arrives(byRoute)))
		s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "61", Members: []string{"24", "25"}}))
		if n, err := s.Messages("61"); n != 1 {
			s.t.Fatalf("after a change the group has %d messages: %v", n, err)
		}

		s.warned(s.admin.RemoveExtension(s.Context, api.ExtensionRemoval{Number: "61", Part: "group"}))
		s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "61", Members: []string{"22"}}))
		shown, errShow := s.admin.Mailbox(s.Context, "61")
		made, errSet := s.admin.SetMailbox(s.Context, "61", api.MailboxChange{})
		s.must(errors.Join(errShow, errSet))
		for _, b := range []api.Mailbox{shown, made} {
			if len(b.Messages)+len(b.Members) > 0 || b.HasPIN {
				s.t.Errorf("the new group has the mailbox %+v", b)
			}
		}
		page, err := s.admin.Mailboxes(s.Context, api.MediaListQuery{Match: "61"})
		if s.must(err); len(page.Mailboxes) != 2 {
			s.t.Errorf("the mailboxes are %+v, want the new one and one that is set aside", page.Mailboxes)
		}
	})
}

//test:long
func TestAUserWhoGetsAGroupsNumberGetsNoneOfItsCalls(t *testing.T) {
	atEachSite(t, "", func(s numberStage) {
		const number = "66"
		s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: number, Members: []string{"24"}}))
		s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "67", Members: []string{number, "25"}}))
		s.route(api.Route{Match: chain.Public(byRoute), Users: []string{number}})
		menu := "menus: {main: {timeout: 1s, tries: 1, keys: {1: hangup}, on_timeout: transfer " + number + "}}"
		_, err := s.admin.SetAttendant(s.Context, "68", api.AttendantChange{Menu: []byte(menu)})
		s.must(err)
		time.Sleep(time.Second)

		s.warned(s.admin.RemoveExtension(s.Context, api.ExtensionRemoval{Number: number, Part: "group"}))
		s.must(s.admin.AddSubscriber(s.Context, withPassword(number, chainPassword), false))
		s.openParty(number, len(s.parties))
		s.must(s.awaitRegistration(number))
		time.Sleep(2 * time.Second)
		rung := func(caller, target string) (rings bool) {
			s.party(caller).Do(chain.Action{Verb: "dial", Target: target})
			for range 20 { // until the menu has timed out
				time.Sleep(time.Second)
				rings = rings || s.rings(number)
			}
			s.party(caller).HangUp(true)
			time.Sleep(time.Second)
			return rings
		}
		for way, call := range map[string][2]string{"route": {"x1", byRoute}, "group": {"21", "67"}, "menu": {"21", "68"}} {
			if rung(call[0], call[1]) {
				s.t.Errorf("the %s rings the user who has got the group's number", way)
			}
		}
		s.route(api.Route{Match: chain.Public(byRoute), Users: []string{number}})
		if !rung("x1", byRoute) {
			s.t.Error("the route that names the user does not ring")
		}
	})
}

//test:long
func TestADeadOverflowLeavesTheUserTheMailbox(t *testing.T) {
	for name, c := range map[string]struct {
		overflow api.Route
		loss     func(s numberStage)
	}{
		"a removed user":    {api.Route{Users: []string{"25"}}, func(s numberStage) { s.must(s.removeUser("25")) }},
		"a disabled user":   {api.Route{Users: []string{"25"}}, func(s numberStage) { s.imported(api.SubscriberUpdate{IMPI: impiOf("25"), Disabled: true}) }},
		"a removed mailbox": {api.Route{Voicemail: "61"}, func(s numberStage) { s.must(s.admin.RemoveMailbox(s.Context, "61")) }},
	} {
		t.Run(name, func(t *testing.T) {
			atEachSite(t, "mailbox:24", func(s numberStage) {
				s.provideGroupMailbox("61", api.MailboxChange{})
				_, err := s.admin.SetMailbox(s.Context, "24", api.MailboxChange{RingSeconds: 7})
				s.must(err)
				overflow := c.overflow
				overflow.Match, overflow.Priority = chain.Public(byRoute), new(2)
				s.route(api.Route{Match: overflow.Match, Users: []string{"24"}, Priority: new(1), RingSeconds: 5}, overflow)
				c.loss(s)
				time.Sleep(time.Second)
				caller := s.party("x1")
				caller.Do(chain.Action{Verb: "dial", Target: byRoute})
				time.Sleep(25 * time.Second)
				caller.HangUp(true)
				time.Sleep(2 * time.Second)
				if n, err := s.Messages("24"); n != 1 {
					s.t.Errorf("24 has %d messages: %v", n, err)
				}
			})
		})
	}
}

//test:long
func TestEachFullMailboxCounts(t *testing.T) {
	atEachSite(t, "", func(s numberStage) {
		mailboxes := api.MaxNamedMailboxes + 2
		if s.ring != nil { // each PN has alarms of its own
			mailboxes *= 2
		}
		for i := range mailboxes {
			group := fmt.Sprint(600 + i)
			s.provideGroupMailbox(group, api.MailboxChange{MaxMessages: 1})
			if i > 0 {
				s.warned(s.admin.RemoveRoutes(s.Context, api.RouteRemoval{Route: api.Route{Incoming: true, Match: chain.Public(byRoute)}}))
			}
			s.route(api.Route{Match: chain.Public(byRoute), Voicemail: group}, api.Route{Match: "+49897770" + group, Voicemail: group})
			s.target = chain.MailboxPrefix + group
			s.must(wantTrue(s.arrives(byRoute)))
		}
		time.Sleep(20 * time.Second)
		report, err := s.admin.PublicNumbers(s.Context, api.NumberQuery{})
		if s.must(err); len(report.DeadEnds) != mailboxes+1 {
			s.t.Errorf("%d numbers are named, want %d", len(report.DeadEnds), mailboxes+1)
		}
		s.forward("21", s.target)
		for _, q := range []api.RouteQuery{{Number: chain.Public(byRoute), FromTrunk: "provider"}, {Number: "21"}} {
			e, err := s.admin.Explain(s.Context, q)
			if s.must(err); !strings.Contains(fmt.Sprint(e), "which is full") {
				s.t.Errorf("the way to %s is %+v", q.Number, e)
			}
		}
	})
}

//test:long
func TestADryRunCountsOnTheMailboxesThatItAdds(t *testing.T) {
	atEachSite(t, "", func(s numberStage) {
		s.setMenu("51", "1: mailbox 27, 2: transfer 27")
		s.route(api.Route{Match: chain.Public(byMenu), Users: []string{"51"}})
		row := details("27", api.UserDetails{Mailbox: &api.MailboxChange{}})
		row.NewSubscriber = crowd.Config{Domain: domain, Password: chainPassword, Users: []string{"27"}}.Subscribers()[0]
		if said := fmt.Sprint(s.imported(row)); strings.Contains(said, "reach nobody") {
			s.t.Errorf("the import warns %s", said)
		}
	})
}
