package deadend

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

const (
	domain     = "example.org"
	mainNumber = "+49305550100"
	dayShift   = "mon-sun 06:00-18:00"
	nightShift = "mon-sun 18:00-06:00"
)

func uri(user string) string { return "sip:" + user + "@" + domain }

func user(name string) state.Command {
	sub := state.Subscriber{IMPI: name + "@" + domain, Identities: []state.Identity{{URI: uri(name)}}}
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}}
}

func lockedUser(name string) state.Command {
	cmd := user(name)
	cmd.PutSubscribers.Subscribers[0].HA1 = state.HA1{"MD5": api.LockedCredentials().MD5}
	return cmd
}

func trunkWith(number, class string) state.Command {
	return state.PutTrunk(state.Trunk{Name: "acme", Server: "sip:sip.example.net", Number: number, Class: class})
}

func removeUser(name string) state.Command {
	return state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: name + "@" + domain}}
}

func route(number string, users ...string) state.Command {
	r := state.Route{Incoming: true, Match: number}
	for _, name := range users {
		r.Users = append(r.Users, uri(name))
	}
	return state.PutRoutes(r)
}

func forward(name string, to state.Target) state.Command {
	return state.MMTel{IMPI: name + "@" + domain, ForwardAlways: to}.Put()
}

func group(number string, members ...state.Target) state.Command {
	return state.Extension{Number: number, Group: &state.RingGroup{Members: members, Strategy: state.RingAll, RingSeconds: 20}}.Put()
}

func opens(number, week string, closed state.Target) state.Command {
	return state.Extension{Number: number, Hours: &state.OpeningHours{Week: week, Timezone: "Europe/Berlin", Closed: closed}}.Put()
}

func services(name string, u state.UserServices) state.Command {
	return state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{{Identity: uri(name), Services: u}}}}
}

func mailbox(name string) state.Command {
	return services(name, state.UserServices{RingSeconds: 20, Owner: state.Owner{IMPI: name + "@" + domain, External: true}})
}

var directDial = state.PutRoutes(state.Route{Incoming: true, Match: "+493055501*", Subscribers: true, Strip: 9})

// with returns some facts after commands, which must pass.
func with(t testing.TB, f Facts, cmds ...state.Command) Facts {
	t.Helper()
	var results []state.Result
	f.State, results = f.State.Apply(f.State.Index()+1, cmds)
	for i, r := range results {
		if r.Err != nil {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	return f
}

// office has the users 21 to 23, a trunk for all numbers, and a voicemail worker.
func office(t testing.TB) Facts {
	return with(t, officeWithoutVoicemail(t), state.Command{PutWorker: &state.Worker{ID: "v1", Kind: state.Voicemail, Node: "n1"}})
}

func officeWithoutVoicemail(t testing.TB) Facts {
	return with(t, Facts{State: state.New(), Network: dialplan.Network{Domain: domain}},
		state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}},
		state.Command{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1"), P: 5060, Domain: domain}},
		state.Command{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n1"}},
		state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
		state.PutTrunk(state.Trunk{Name: "acme", Server: "sip:sip.example.net"}), state.PutRoutes(state.Route{Match: "+", Trunk: "acme"}),
		user("21"), user("22"), user("23"))
}

func TestWhatLeadsNowhere(t *testing.T) {
	type commands = []state.Command
	const prefix = "calls to " + mainNumber + " reach nobody"
	menu := api.MenuChoices{Choices: []api.MenuChoice{{Key: "1", Target: "21"}, {Key: "2", Target: "50"}, {Target: "22", Mailbox: true, Closed: true}}}
	for name, c := range map[string]struct {
		cmds commands
		want string
	}{
		"a user without a registered phone is somebody": {commands{route(mainNumber, "21")}, ""},
		"do not disturb is the user's choice":           {commands{route(mainNumber, "21"), state.MMTel{IMPI: "21@" + domain, DoNotDisturb: true}.Put()}, ""},
		"a blocked number is meant to refuse":           {commands{state.PutRoutes(state.Route{Incoming: true, Match: mainNumber, Block: true})}, ""},
		"one member is enough":                          {commands{group("60", "21", "22"), route(mainNumber, "60"), removeUser("21")}, ""},
		"the own mailbox follows a broken forwarding":   {commands{mailbox("21"), forward("21", "29"), route(mainNumber, "21")}, ""},
		"two shifts cover the day": {
			commands{group("60", "21", "22"), opens("21", dayShift, "23"), opens("22", nightShift, "23"), route(mainNumber, "60")}, "",
		},
		"one shift leaves a gap": {
			commands{group("60", "21"), opens("21", dayShift, "23"), route(mainNumber, "60")}, prefix + " while closed: group 60 leads to 21, which is closed",
		},
		"the night switch can close a number that is always open": {
			commands{route(mainNumber, "21"), opens(mainNumber, "", "mailbox:22")},
			prefix + " while closed: the closed target of " + mainNumber + " is mailbox 22, which is not set up",
		},
		"the mailbox takes only the calls after hours": {
			commands{mailbox("22"), route(mainNumber, "21"), opens(mainNumber, dayShift, "mailbox:22"), removeUser("21")},
			prefix + " while open: the route of " + mainNumber + " leads to 21, which does not exist",
		},
		"a full mailbox is nobody": {
			commands{mailbox("23"), forward("21", "mailbox:23"), route(mainNumber, "21")}, prefix + ": the forwarding of 21 leads to mailbox 23, which is full",
		},
		"hours have lost their route": {commands{opens(mainNumber, dayShift, "21")}, prefix + ": it has opening hours, but no incoming route"},
		"a trunk's number has no route": {
			commands{trunkWith(mainNumber, "")}, prefix + ": it is the number of trunk acme, but has no incoming route",
		},
		"a prefix takes a trunk's number":       {commands{trunkWith(mainNumber, ""), route("+49305*", "21")}, ""},
		"a trunk's number is meant to refuse":   {commands{trunkWith(mainNumber, ""), state.PutRoutes(state.Route{Incoming: true, Match: "*", Block: true})}, ""},
		"a user without a password is nobody":   {commands{lockedUser("21"), route(mainNumber, "21")}, prefix + ": the route of " + mainNumber + " leads to 21, which has no password"},
		"the mailbox of such a user is reached": {commands{lockedUser("21"), mailbox("21"), route(mainNumber, "21")}, ""},
		"so is the forwarding for unreachable phones": {
			commands{lockedUser("21"), state.MMTel{IMPI: "21@" + domain, ForwardUnreachable: "22"}.Put(), route(mainNumber, "21")}, "",
		},
		"phones that cannot register are never busy": {
			commands{lockedUser("21"), state.MMTel{IMPI: "21@" + domain, ForwardBusy: "22"}.Put(), route(mainNumber, "21")},
			prefix + ": the route of " + mainNumber + " leads to 21, which has no password",
		},
		"a route to all subscribers finds a user without a password": {
			commands{directDial, lockedUser("21")}, "calls to +49305550121 reach nobody: the route of +49305550121 leads to 21, which has no password",
		},
		"a prefix is one number": {
			commands{route("+49305*", "29")}, "calls to +49305* reach nobody: the route of +49305* leads to 29, which does not exist",
		},
		"a route to all subscribers gives each a number": {
			commands{directDial, forward("21", "+33123456789")},
			"calls to +49305550121 reach nobody: the forwarding of 21 leads to +33123456789, which needs the class international",
		},
		"each choice of a menu counts": {
			commands{services("50", state.UserServices{Attendant: true}), route(mainNumber, "50")},
			prefix + " while closed: the menu of 50 leads to mailbox 22, which is not set up",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := with(t, office(t), c.cmds...)
			f.Menus, f.Full = map[string]api.MenuChoices{uri("50"): menu}, map[string]bool{uri("23"): true}
			var got []string
			for _, d := range Check(f).Report().DeadEnds {
				got = append(got, d.Text())
			}
			if strings.Join(got, "\n") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestARouteWhoseUsersAreGoneGetsNoShareOfTheCalls(t *testing.T) {
	f := with(t, office(t), route(mainNumber, "21"), removeUser("21"), mailbox("22"), forward("22", "mailbox:22"), route(mainNumber, "22"))
	trunk, _ := f.State.Trunk("acme")
	for id := range 20 {
		d := dialplan.Incoming(f.State, domain, trunk, mainNumber, "", fmt.Sprint(id))
		if len(d.Steps) != 1 || !reflect.DeepEqual(d.Steps[0].Users, []string{uri("22")}) {
			t.Fatalf("call %d has the steps %+v, want one to 22", id, d.Steps)
		}
	}
	if dead := Check(f).Report().DeadEnds; len(dead) != 0 {
		t.Errorf("got the dead ends %v", dead)
	}
}

func TestANumberIsNamedIfAShareOfItsCallsReachesNobody(t *testing.T) {
	for _, users := range [][2]string{{"21", "22"}, {"22", "21"}} {
		reached, lost := users[0], users[1]
		f := with(t, office(t), mailbox(reached), forward(reached, state.Target("mailbox:"+reached)), forward(lost, "29"),
			route(mainNumber, "21"), route(mainNumber, "22"))
		if dead := Check(f).Report().DeadEnds; len(dead) != 1 {
			t.Errorf("only %s has a mailbox, and the dead ends are %v", reached, dead)
		}
	}
}

func TestADeadEndWithANewCauseIsNamedAgain(t *testing.T) {
	f := with(t, office(t), mailbox("21"), route(mainNumber, "22"), opens(mainNumber, dayShift, "mailbox:21"))
	f.Full = map[string]bool{uri("21"): true}
	before := Check(f)
	for name, want := range map[string]int{"21": 1, "23": 0} {
		if dead := before.Update(with(t, f, removeUser(name))).Since(before).DeadEnds; len(dead) != want {
			t.Errorf("the removal of %s names %v, want %d", name, dead, want)
		}
	}
}

func TestAPlanCountsOnTheVoicemailWorkerThatItAdds(t *testing.T) {
	f := with(t, officeWithoutVoicemail(t), mailbox("22"), route(mainNumber, "21"))
	before := Check(f)
	for name, c := range map[string]struct {
		cmds []state.Command
		dead int
	}{
		"a new mailbox":    {[]state.Command{mailbox("21"), opens(mainNumber, dayShift, "mailbox:21")}, 0},
		"a new attendant":  {[]state.Command{services("50", state.UserServices{Attendant: true}), forward("21", "50")}, 0},
		"a stored mailbox": {[]state.Command{opens(mainNumber, dayShift, "mailbox:22")}, 1},
	} {
		if dead := before.Plan(with(t, f, c.cmds...)).DeadEnds; len(dead) != c.dead {
			t.Errorf("%s: the dead ends are %v, want %d", name, dead, c.dead)
		}
	}
}

func TestAnUpdateAgreesWithAWholeCheck(t *testing.T) {
	for _, seed := range []uint64{0, 1, 2, 3, 4, 5, 9, 14} {
		random := rand.New(rand.NewPCG(seed, 0))
		f := with(t, office(t), state.PutTrunk(state.Trunk{Name: "other", Server: "sip:sip.example.com"}))
		pick := func(all ...string) string { return all[random.IntN(len(all))] }
		name := func() string { return pick("21", "22", "23", "24") }
		number := func() string { return pick(mainNumber, "+49305550121", "+49305550160", "+49305550199") }
		target := func() state.Target {
			return state.Target(pick(name(), name(), "50", "60", "61", "mailbox:"+name(), number(), "+491711234567"))
		}
		mobiles := []state.Route{{Match: "+4917", Block: true}}
		last := Check(f)
		for step := range 100 {
			incoming := route(number(), pick(name(), "50", "60"))
			cmds := []state.Command{
				user(name()), removeUser(name()), forward(name(), target()), forward(name(), ""), mailbox(name()), services(name(), state.UserServices{}),
				group(pick("60", "61"), target()), opens(pick(name(), number()), pick(dayShift, nightShift), target()), state.Extension{Number: pick("60", number())}.Put(),
				incoming, {DialPlan: &state.DialPlanChange{RemoveRoutes: incoming.DialPlan.PutRoutes}}, services("50", state.UserServices{Attendant: true}),
				state.PutRoutes(mobiles...), {DialPlan: &state.DialPlanChange{RemoveRoutes: mobiles}},
				{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: name() + "@" + domain, Class: pick(state.Classes...)}}},
			}
			overflow := route(number(), name())
			overflow.DialPlan.PutRoutes[0].Priority = 1
			transit := state.Route{Incoming: true, Match: number(), Trunk: "other", From: "acme"}
			cmds = append(cmds, overflow, lockedUser(name()), trunkWith(pick("", number()), pick(state.Classes...)), state.PutRoutes(transit),
				state.Command{Set: &state.Set{Name: state.ClassSetting, Value: pick(state.Classes...)}})
			if seed%2 == 0 {
				cmds = append(cmds, directDial)
			}
			cmd := cmds[random.IntN(len(cmds))]
			f.State, _ = f.State.Apply(f.State.Index()+1, []state.Command{cmd}) // a refusal changes nothing
			if step%10 == 0 {
				f.Full = map[string]bool{uri(name()): true}
				f.Menus = map[string]api.MenuChoices{uri("50"): {Choices: []api.MenuChoice{{Key: "1", Target: pick(name(), "60")}}}}
			}
			last = last.Update(f)
			if got, want := last.Report(), Check(f).Report(); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, step %d: got %+v, want %+v", seed, step, got, want)
			}
		}
	}
}

// firm has some public numbers, each with a user, a mailbox and opening hours. Every tenth rings a group.
func firm(t testing.TB, numbers int) Facts {
	var cmds []state.Command
	for i := range numbers {
		name, number := fmt.Sprint(10000+i), fmt.Sprint("+4930555", 10000+i)
		callee := name
		if cmds = append(cmds, user(name), mailbox(name)); i%10 == 0 {
			callee = fmt.Sprint(30000 + i)
			cmds = append(cmds, group(callee, state.Target(name), "21", "22"))
		} else {
			cmds = append(cmds, opens(number, "mon-fri 09:00-17:00", state.Target("mailbox:"+name)))
		}
		cmds = append(cmds, route(number, callee))
	}
	return with(t, office(t), cmds...)
}

func TestAnUpdateFollowsOnlyWhatHasChanged(t *testing.T) {
	f := firm(t, 300)
	before := Check(f)
	rename := state.Command{Rename: &state.Rename{IMPI: "10001@" + domain, Name: "Reception"}}
	register := state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: uri("10001")}}
	for name, c := range map[string]struct {
		cmds           []state.Command
		followed, dead int
	}{
		"nothing":        {nil, 0, 0},
		"a registration": {[]state.Command{register}, 0, 0},
		"a name":         {[]state.Command{rename}, 0, 0},
		"a price list":   {[]state.Command{state.PutRoutes(state.Route{Match: "+44", Trunk: "acme"})}, 0, 0},
		"a trunk":        {[]state.Command{trunkWith("", state.ClassPremium)}, 0, 0},
		"the class":      {[]state.Command{{Set: &state.Set{Name: state.ClassSetting, Value: state.ClassPremium}}}, 0, 0},
		"a call limit":   {[]state.Command{{Set: &state.Set{Name: state.MaxCallsSetting, Value: "3"}}}, 0, 0},
		"a removal":      {[]state.Command{removeUser("10123")}, 1, 1},
	} {
		after := before.Update(with(t, f, c.cmds...))
		if dead := after.Since(before).DeadEnds; after.followed != c.followed || len(dead) != c.dead {
			t.Errorf("%s: %d numbers are followed, and the dead ends are %v; want %d and %d", name, after.followed, dead, c.followed, c.dead)
		}
	}
}

// measure runs a check, and also reports its CPU time.
func measure(b *testing.B, check func() *Result, dead int) {
	cpu := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	began := cpu()
	for b.Loop() {
		if got := check().Report(); len(got.DeadEnds) != dead || got.Routed != 10_000 {
			b.Fatalf("got %d numbers with the dead ends %v", got.Routed, got.DeadEnds)
		}
	}
	b.ReportMetric((cpu()-began).Seconds()*1000/float64(b.N), "cpu-ms/op")
}

func BenchmarkCheck10000Numbers(b *testing.B) {
	f := firm(b, 10_000)
	measure(b, func() *Result { return Check(f) }, 0)
}

func BenchmarkUpdateAfterOneChange(b *testing.B) {
	f := firm(b, 10_000)
	before, changed := Check(f), with(b, f, removeUser("15001"))
	measure(b, func() *Result { return before.Update(changed) }, 1)
}

func BenchmarkUpdateWithoutAChange(b *testing.B) {
	f := firm(b, 10_000)
	before := Check(f)
	measure(b, func() *Result { return before.Update(f) }, 0)
}

// BenchmarkUpdateAfterAnImport is what an import of 200,000 users adds, beside 10,000 numbers.
func BenchmarkUpdateAfterAnImport(b *testing.B) {
	f := firm(b, 10_000)
	cmds := make([]state.Command, 200_000)
	for i := range cmds {
		cmds[i] = user(fmt.Sprint(1_000_000 + i))
	}
	before, changed := Check(f), with(b, f, cmds...)
	measure(b, func() *Result { return before.Update(changed) }, 0)
}
