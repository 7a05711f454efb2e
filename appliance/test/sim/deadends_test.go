//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// A target is lost in some way by some command. Five public numbers lead to it, each from another
// kind of record.

const (
	byRoute, byHours, byGroup, byForwarding, byMenu = "81", "82", "83", "84", "85"

	// alarmDelay covers the alarm's own minute, and the reading of a changed menu.
	alarmDelay = 80 * time.Second
)

// numberStage is an office whose public numbers lead to one target.
type numberStage struct {
	*chainStage
	target string
}

// loss is a way in which a target leads nowhere, and the commands that can cause it. A command
// returns the warnings of its plan and of its result, for each that it has.
type loss struct {
	name, target string
	cause        string // a part of its text
	clusterOnly  bool
	provide      func(s numberStage) // sets the target up, at first and for the repair
	commands     map[string]func(s numberStage) [][]string
}

var outsideTarget = chain.Public("x2")

var losses = []loss{{
	name: "removed user", target: "24", cause: "24, which does not exist", provide: numberStage.provideUser,
	commands: map[string]func(numberStage) [][]string{"user remove": func(s numberStage) [][]string {
		return s.planned(api.NumberQuery{WithoutUser: impiOf("24")}, func() error { return s.removeUser("24") })
	}},
}, {
	name: "new holder", target: "24", cause: "24, which has a new holder", provide: numberStage.provideUser,
	commands: map[string]func(numberStage) [][]string{"user add": func(s numberStage) [][]string {
		return s.planned(api.NumberQuery{WithoutUser: impiOf("24")}, func() error { return s.operate(chain.Action{Verb: "replace", Target: "24"}) })
	}},
}, {
	name: "barred user", target: "24", cause: "24, which is barred", clusterOnly: true,
	provide: func(s numberStage) {
		s.must(s.admin.AddSubscriber(s.Context, s.subscriber24(false), true))
		s.agents["24"].Register()
	},
	commands: map[string]func(numberStage) [][]string{
		"subscriber set": func(s numberStage) [][]string {
			result, err := s.admin.PutSubscriber(s.Context, s.subscriber24(true), true)
			s.must(err)
			return [][]string{result.Warnings}
		},
		"import": func(s numberStage) [][]string {
			return s.imported(api.SubscriberUpdate{NewSubscriber: s.subscriber24(true)})
		},
	},
}, {
	name: "user without a password", target: "24", cause: "24, which has no password",
	provide: func(s numberStage) {
		row := crowd.Config{Domain: domain, Password: chainPassword, Users: []string{"24"}}.Subscribers()[0]
		s.imported(api.SubscriberUpdate{NewSubscriber: row, Overwrite: []string{"password"}})
		s.agents["24"].Register()
	},
	commands: map[string]func(numberStage) [][]string{"import": func(s numberStage) [][]string {
		return s.imported(api.SubscriberUpdate{IMPI: impiOf("24"), Disabled: true})
	}},
}, {
	name: "loop", target: "24", cause: "which would be a loop",
	provide: func(s numberStage) {
		s.forward("24", api.TargetOff)
		s.forward("25", "24")
	},
	commands: map[string]func(numberStage) [][]string{
		"user services": func(s numberStage) [][]string { return s.forward("24", "25") },
		"import": func(s numberStage) [][]string {
			return s.imported(details("24", api.UserDetails{Services: &api.ServicesChange{Forward: new("25")}}))
		},
		"config apply": func(s numberStage) [][]string {
			return s.applied(func(c *api.Config) {
				c.Users[slices.IndexFunc(c.Users, func(u api.ConfigUser) bool { return u.User == "24" })].Forward = "25"
			})
		},
	},
}, {
	name: "no mailbox", target: "mailbox:24", cause: "mailbox 24, which is not set up", provide: numberStage.provideMailbox,
	commands: map[string]func(numberStage) [][]string{
		"voicemail remove": func(s numberStage) [][]string {
			return s.planned(api.NumberQuery{WithoutMailbox: "24"}, func() error { return s.admin.RemoveMailbox(s.Context, "24") })
		},
		"user set": func(s numberStage) [][]string { return s.imported(details("24", api.UserDetails{RemoveMailbox: true})) },
	},
}, {
	name: "mailbox of a removed user", target: "mailbox:24", cause: "mailbox 24, which does not exist", provide: numberStage.provideMailbox,
	commands: map[string]func(numberStage) [][]string{"user remove": func(s numberStage) [][]string {
		return s.planned(api.NumberQuery{WithoutUser: impiOf("24")}, func() error { return s.removeUser("24") })
	}},
}, {
	name: "mailbox of a removed group", target: "mailbox:61", cause: "mailbox 61, which does not exist",
	provide: func(s numberStage) { s.provideGroupMailbox("61", api.MailboxChange{}) },
	commands: map[string]func(numberStage) [][]string{"group remove": func(s numberStage) [][]string {
		return s.warned(s.admin.RemoveExtension(s.Context, api.ExtensionRemoval{Number: "61", Part: "group"}))
	}},
}, {
	name: "full mailbox", target: "mailbox:24", cause: "mailbox 24, which is full", provide: numberStage.provideMailbox,
	commands: map[string]func(numberStage) [][]string{
		"a message": func(s numberStage) [][]string {
			_, err := s.admin.SetMailbox(s.Context, "24", api.MailboxChange{MaxMessages: 1})
			s.must(errors.Join(err, wantTrue(s.arrives(byRoute))))
			time.Sleep(20 * time.Second)
			return nil
		},
		"voicemail set": func(s numberStage) [][]string {
			s.must(wantTrue(s.arrives(byRoute)))
			b, err := s.admin.SetMailbox(s.Context, "24", api.MailboxChange{MaxMessages: 1})
			s.must(errors.Join(err, wantTrue(b.Full)))
			return s.planned(api.NumberQuery{FullMailbox: b.User}, func() error { return nil })
		},
	},
}, {
	name: "removed group", target: "61", cause: "61, which does not exist",
	provide: func(s numberStage) {
		s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "61", Members: []string{"24"}}))
	},
	commands: map[string]func(numberStage) [][]string{"group remove": func(s numberStage) [][]string {
		return s.warned(s.admin.RemoveExtension(s.Context, api.ExtensionRemoval{Number: "61", Part: "group"}))
	}},
}, {
	name: "group that rings itself", target: "61", cause: "the forwarding of 25 leads to 61, which would be a loop",
	provide: func(s numberStage) {
		s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "61", Members: []string{"24"}}))
		s.forward("25", "61")
	},
	commands: map[string]func(numberStage) [][]string{"group set": func(s numberStage) [][]string {
		return s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "61", Members: []string{"25"}}))
	}},
}, {
	name: "removed room", target: "71", cause: "71, which does not exist", provide: numberStage.provideRoom,
	commands: map[string]func(numberStage) [][]string{"room remove": func(s numberStage) [][]string {
		return s.warned(s.admin.RemoveExtension(s.Context, api.ExtensionRemoval{Number: "71", Part: "room"}))
	}},
}, {
	name: "removed attendant", target: "52", cause: "52, which does not exist", provide: func(s numberStage) { s.setMenu("52", "2: transfer 24") },
	commands: map[string]func(numberStage) [][]string{"attendant remove": func(s numberStage) [][]string {
		return s.planned(api.NumberQuery{WithoutAttendant: "52"}, func() error { return s.admin.RemoveAttendant(s.Context, "52") })
	}},
}, {
	name: "key to nobody", target: "52", cause: "the menu of 52 leads to 27, which does not exist", provide: func(s numberStage) { s.setMenu("52", "2: transfer 24") },
	commands: map[string]func(numberStage) [][]string{"attendant set": func(s numberStage) [][]string { return s.setMenu("52", "2: transfer 27") }},
}, {
	name: "no route", target: outsideTarget, cause: "which has no route", provide: numberStage.provideOutside,
	commands: map[string]func(numberStage) [][]string{
		"route remove": func(s numberStage) [][]string {
			return s.warned(s.admin.RemoveRoutes(s.Context, api.RouteRemoval{Route: api.Route{Match: "any"}}))
		},
		"trunk remove": func(s numberStage) [][]string {
			s.warned(s.admin.PutTrunk(s.Context, api.TrunkChange{Settings: api.TrunkSettings{Name: "spare", Server: "198.51.100.10", Share: s.ring != nil}}))
			s.warned(s.admin.PutRoutes(s.Context, api.RouteChange{Routes: []api.Route{{Match: "any", Trunk: "spare"}}}))
			s.warned(s.admin.RemoveRoutes(s.Context, api.RouteRemoval{Route: api.Route{Match: "any", Trunk: "provider"}}))
			return s.warned(s.admin.RemoveTrunk(s.Context, api.TrunkRemoval{Name: "spare", Force: true}))
		},
	},
}, {
	name: "blocked number", target: outsideTarget, cause: "which is blocked by a route", provide: numberStage.provideOutside,
	commands: map[string]func(numberStage) [][]string{
		"route add": func(s numberStage) [][]string {
			return s.warned(s.admin.PutRoutes(s.Context, api.RouteChange{Routes: []api.Route{blockMobiles}}))
		},
		"route import": func(s numberStage) (said [][]string) {
			for _, dry := range []bool{true, false} {
				in := api.RouteImport{RouteChange: api.RouteChange{Routes: []api.Route{blockMobiles}, DryRun: dry}}
				result, err := s.admin.ImportRoutes(s.Context, in, func(api.RouteProgress) {})
				said = append(said, s.warned(result.DialPlanResult, err)...)
			}
			return said
		},
	},
}, {
	name: "lower class", target: outsideTarget, cause: "which needs the class national", provide: numberStage.provideOutside,
	commands: map[string]func(numberStage) [][]string{"settings set": func(s numberStage) [][]string {
		setting, err := s.admin.Set(s.Context, state.ClassSetting, state.ClassInternal)
		s.must(err)
		return [][]string{setting.Notes}
	}},
}, {
	name: "no voicemail worker", target: "71", cause: "needs a voicemail worker", clusterOnly: true, provide: numberStage.provideRoom,
	commands: map[string]func(numberStage) [][]string{"worker remove": func(s numberStage) [][]string {
		workers, err := s.admin.Workers(s.Context)
		s.must(err)
		last := workers[slices.IndexFunc(workers, func(w api.Worker) bool { return w.Kind == string(state.Voicemail) })]
		var p api.Plan
		for _, kind := range []string{api.WorkerDrain, api.WorkerRemove} {
			request := api.PlanRequest{Kind: kind, Target: last.ID, Force: true}
			p, err = s.admin.Plan(s.Context, request)
			s.must(err)
			_, err = s.admin.RunPlan(s.Context, api.PlanRun{Request: request, Basis: p.Basis}, func(api.PlanProgress) {})
			s.must(err)
		}
		return [][]string{p.Warnings}
	}},
}}

var blockMobiles = api.Route{Match: "+4917", Block: true}

//test:long
func TestANumberThatLeadsNowhereIsNamed(t *testing.T) {
	playLosses(t, slices.DeleteFunc(slices.Clone(losses), func(l loss) bool {
		return l.name != "mailbox of a removed user" && l.name != "loop"
	}))
}

var numberSites = map[string]chain.Habits{"cluster": {"nodes=1"}, "ring": {"ring", "nodes=2"}}

func playLosses(t *testing.T, losses []loss) {
	for mode, habits := range numberSites {
		for _, l := range losses {
			for command, cause := range l.commands {
				if l.clusterOnly && mode == "ring" {
					continue
				}
				t.Run(mode+"/"+l.name+"/"+command, func(t *testing.T) {
					t.Parallel()
					inBubble(t, func(t *testing.T, story *story) {
						numberStage{newChainStage(t, story, chain.Site{"site": habits}, 1), l.target}.play(l, cause)
					})
				})
			}
		}
	}
}

func (s numberStage) play(l loss, command func(numberStage) [][]string) {
	s.clearNumbers()
	l.provide(s)
	numbers := s.wire()
	s.wantNamed(nil, "")
	for i, said := range command(s) {
		for _, number := range numbers {
			if !slices.ContainsFunc(said, func(text string) bool {
				return strings.Contains(text, "calls to "+chain.Public(number)+" reach nobody")
			}) {
				s.t.Errorf("answer %d of the command lacks %s: %q", i, number, said)
			}
		}
	}
	time.Sleep(alarmDelay)
	s.wantNamed(numbers, l.cause)
	if said := s.forward("22", "23")[0]; len(said) > 0 {
		s.t.Errorf("an unrelated change warns %q", said)
	}
	s.forward("22", api.TargetOff)
	for _, number := range numbers {
		if s.arrives(number) {
			s.t.Errorf("a call to %s arrives", number)
		}
	}
	l.provide(s)
	s.wire()
	time.Sleep(30 * time.Second)
	s.wantNamed(nil, "")
	for _, number := range numbers {
		if !s.arrives(number) {
			s.t.Errorf("a call to %s does not arrive after the repair", number)
		}
	}
}

// clearNumbers removes the routes of the site, and retires the number of its trunk.
func (s numberStage) clearNumbers() {
	s.warned(s.admin.PutRoutes(s.Context, api.RouteChange{Routes: []api.Route{{Incoming: true, Match: chain.Public("00"), Block: true}}}))
	for _, number := range append([]string{chain.Menu, chain.Group, chain.Route, chain.Room}, chain.Users...) {
		s.warned(s.admin.RemoveRoutes(s.Context, api.RouteRemoval{Route: api.Route{Incoming: true, Match: chain.Public(number)}}))
	}
}

// wire names the target in each kind of record, and returns their public numbers.
func (s numberStage) wire() []string {
	time.Sleep(time.Second) // a ring lists a new target a moment later
	numbers := []string{byHours, byGroup, byForwarding, byMenu}
	routes := []api.Route{
		{Match: chain.Public(byHours), Users: []string{"22"}}, {Match: chain.Public(byGroup), Users: []string{"63"}},
		{Match: chain.Public(byForwarding), Users: []string{"21"}}, {Match: chain.Public(byMenu), Users: []string{"51"}},
	}
	key := "1: transfer " + s.target
	if user, isMailbox := strings.CutPrefix(s.target, chain.MailboxPrefix); isMailbox {
		key = "1: mailbox " + user
		numbers, routes = append(numbers, byRoute), append(routes, api.Route{Match: chain.Public(byRoute), Voicemail: user})
	} else if s.target != outsideTarget {
		numbers, routes = append(numbers, byRoute), append(routes, api.Route{Match: chain.Public(byRoute), Users: []string{s.target}})
	}
	s.setMenu("51", key)
	s.forward("21", s.target)
	// The only member of the group never rings, so that its overflow takes each call.
	s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "65", Members: []string{"22"}}))
	s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: "63", Members: []string{"65"}, Overflow: &s.target}))
	s.warned(s.admin.PutRoutes(s.Context, api.RouteChange{Routes: routes}))
	for number, closed := range map[string]string{chain.Public(byHours): s.target, "65": "22"} {
		s.warned(s.admin.SetHours(s.Context, api.HoursChange{Number: number, Hours: new("mon-fri 09:00-17:00"), Timezone: new("UTC"), Closed: &closed}))
		s.warned(s.admin.SetNight(s.Context, api.NightSwitch{Number: number, On: true}))
	}
	time.Sleep(time.Second)
	return numbers
}

// wantNamed checks that check and the alarms name just some numbers.
func (s numberStage) wantNamed(numbers []string, cause string) {
	s.t.Helper()
	status, err := s.admin.Status(s.Context)
	s.must(err)
	named := map[string][]string{"check": nil, "the alarm": nil}
	for _, a := range status.Alarms {
		if strings.HasPrefix(a.Code, "number_unreachable") {
			named["the alarm"] = append(named["the alarm"], a.Text)
		}
	}
	for _, f := range checkup.PublicNumbers(s.Context, s.admin) {
		if f.Result != checkup.OK {
			named["check"] = append(named["check"], f.Text)
		}
	}
	for who, texts := range named {
		lacks := func(number string) bool {
			return !slices.ContainsFunc(texts, func(text string) bool {
				return strings.HasPrefix(text, "calls to "+chain.Public(number)) && strings.Contains(text, cause)
			})
		}
		if len(texts) != len(numbers) || slices.ContainsFunc(numbers, lacks) {
			s.t.Errorf("%s says\n%s\nwant %v, with %q", who, strings.Join(texts, "\n"), numbers, cause)
		}
	}
}

// arrives places a call from outside, and reports whether it reaches what the target stands for.
func (s numberStage) arrives(number string) bool {
	caller := s.party("x1")
	press := func(key string) {
		if caller.View(0).State == chain.Talking {
			caller.Do(chain.Action{Verb: "key", Target: key})
			time.Sleep(6 * time.Second)
		}
	}
	box, isMailbox := strings.CutPrefix(s.target, chain.MailboxPrefix)
	if !isMailbox {
		box = "24"
	}
	before, _ := s.Messages(box) // 0 without a mailbox
	caller.Do(chain.Action{Verb: "dial", Target: number})
	time.Sleep(2 * time.Second)
	if number == byMenu {
		press("1")
	}
	arrived := false
	switch s.target {
	case "52":
		press("2")
		fallthrough
	case "24", "61":
		arrived = s.rings("24")
	case outsideTarget:
		arrived = s.rings("x2")
	case "71":
		arrived = s.meetsInRoom()
	default:
		time.Sleep(15 * time.Second)
	}
	caller.HangUp(true)
	time.Sleep(2 * time.Second)
	after, _ := s.Messages(box)
	return arrived || after > before
}

// rings reports whether a party's phone does, also one that a removed user has left on.
func (s numberStage) rings(name string) bool {
	if !chain.IsOutside(name) && s.agents[name] == nil {
		return slices.ContainsFunc(s.former[name], func(p formerPhone) bool { return len(p.Party(name).View(0).Ringing) > 0 })
	}
	return len(s.party(name).View(0).Ringing) > 0
}

// meetsInRoom reports whether a user who dials the room hears the outside caller.
func (s numberStage) meetsInRoom() bool {
	user := s.party("25")
	defer user.HangUp(true)
	user.Do(chain.Action{Verb: "dial", Target: s.target})
	time.Sleep(8 * time.Second)
	user.Listen()
	time.Sleep(time.Second)
	return slices.Contains(user.View(chain.Rate).Tones, "x1")
}

func (s numberStage) warned(result api.DialPlanResult, err error) [][]string {
	s.t.Helper()
	s.must(err)
	return [][]string{result.Warnings}
}

// planned asks for the plan of a removal, and carries it out.
func (s numberStage) planned(q api.NumberQuery, remove func() error) [][]string {
	report, err := s.admin.PublicNumbers(s.Context, q)
	s.must(errors.Join(err, remove()))
	return [][]string{report.Warnings()}
}

// imported merges a row, after a dry run.
func (s numberStage) imported(row api.SubscriberUpdate) (said [][]string) {
	for _, dry := range []bool{true, false} {
		result, err := s.admin.MergeSubscribers(s.Context, []api.SubscriberUpdate{row}, dry, func(api.MergeProgress) {})
		s.must(err)
		var texts []string
		for _, w := range result.Warnings {
			texts = append(texts, w.Text)
		}
		said = append(said, texts)
	}
	return said
}

// applied edits the exported configuration, and applies it after a diff.
func (s numberStage) applied(edit func(*api.Config)) [][]string {
	config, err := s.admin.Config(s.Context, false)
	s.must(err)
	edit(&config)
	p, err := s.admin.PlanConfig(s.Context, api.ConfigRequest{Config: config})
	s.must(err)
	if len(p.Problems) > 0 {
		s.t.Fatalf("the file is refused: %+v", p.Problems)
	}
	result, err := s.admin.ApplyConfig(s.Context, api.ConfigRequest{Config: config, Basis: p.Basis}, func(api.ConfigProgress) {})
	s.must(err)
	return [][]string{p.Warnings, result.Warnings}
}

func details(user string, d api.UserDetails) api.SubscriberUpdate {
	return api.SubscriberUpdate{IMPI: impiOf(user), Details: d, Overwrite: []string{api.OverwriteAll}}
}

func (s numberStage) forward(user, target string) [][]string {
	return s.warned(s.admin.SetUserServices(s.Context, api.ServicesChange{User: user, Forward: &target}))
}

func (s numberStage) setMenu(number, key string) [][]string {
	at, err := s.admin.SetAttendant(s.Context, number, api.AttendantChange{Menu: fmt.Appendf(nil, "menus: {main: {keys: {%s}}}", key)})
	s.must(err)
	return [][]string{at.Warnings}
}

func (s numberStage) subscriber24(barred bool) api.NewSubscriber {
	sub := crowd.Config{Domain: domain, Password: chainPassword, Users: []string{"24"}}.Subscribers()[0]
	sub.Identities = []api.Identity{{URI: "sip:desk@" + domain}, {URI: "sip:" + impiOf("24"), Barred: barred}}
	return sub
}

func (s numberStage) provideUser() {
	if s.passwords["24"] == "" {
		s.must(s.addUser("24", ""))
	}
}

func (s numberStage) provideMailbox() {
	s.provideUser()
	s.must(s.Edit(chain.Action{Verb: "mailbox", Target: "24"}))
	_, err := s.admin.SetMailbox(s.Context, "24", api.MailboxChange{MaxMessages: 20})
	s.must(err)
}

func (s numberStage) provideGroupMailbox(number string, change api.MailboxChange) {
	s.warned(s.admin.SetRingGroup(s.Context, api.RingGroupChange{Number: number, Members: []string{"24"}}))
	_, err := s.admin.SetMailbox(s.Context, number, change)
	s.must(err)
}

func (s numberStage) provideRoom() {
	s.setMenu(chain.Menu, "1: transfer 22") // which adds a voicemail worker if there is none
	s.warned(s.admin.SetRoom(s.Context, api.RoomChange{Number: "71"}))
}

func (s numberStage) provideOutside() {
	_, err := s.admin.Set(s.Context, state.ClassSetting, "")
	s.must(err)
	s.warned(s.admin.PutRoutes(s.Context, api.RouteChange{Routes: []api.Route{blockMobiles, {Match: "any", Trunk: "provider"}}}))
	s.warned(s.admin.RemoveRoutes(s.Context, api.RouteRemoval{Route: blockMobiles}))
}
