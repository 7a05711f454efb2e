package reach

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

func applied(t *testing.T, st *state.State, cmds ...state.Command) *state.State {
	t.Helper()
	st, results := st.Apply(st.Index()+1, cmds)
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return st
}

// berlin is office with a trunk for public numbers, the access code 9 and the extensions 7xx.
func berlin(t *testing.T, more ...state.Command) *state.State {
	return office(t, append([]state.Command{
		{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}}, {Set: &state.Set{Name: state.AreaCodeSetting, Value: "30"}},
		state.PutTrunk(state.Trunk{Name: "acme", Server: "sip:192.0.2.9"}),
		state.PutRoutes(outgoing("+", 0), outgoing("9", 1), outgoing("7", 0)),
	}, more...)...)
}

func outgoing(match string, strip int) state.Route {
	return state.Route{Match: match, Strip: strip, Trunk: "acme", Priority: 1}
}

func subscriber(impi, identity string) state.Command {
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: impi, Identities: []state.Identity{{URI: identity}}}}}}
}

func attendant(number string, on bool) state.Command {
	return state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{{Identity: uriOf(number, "x"), Services: state.UserServices{Attendant: on}}}}}
}

// places has each field that stores a target, as the command that stores it for the number 1 or 60.
var places = map[string]func(state.Target) state.Command{
	"member": func(to state.Target) state.Command { return group("60", "2", to) },
	"overflow": func(to state.Target) state.Command {
		cmd := group("60", "2")
		cmd.DialPlan.PutExtension.Group.Overflow = to
		return cmd
	},
	"closed": func(to state.Target) state.Command {
		return state.Extension{Number: "1", Hours: &state.OpeningHours{Closed: to, Night: true}}.Put()
	},
	"always":      func(to state.Target) state.Command { return state.MMTel{IMPI: "1", ForwardAlways: to}.Put() },
	"busy":        func(to state.Target) state.Command { return state.MMTel{IMPI: "1", ForwardBusy: to}.Put() },
	"no answer":   func(to state.Target) state.Command { return state.MMTel{IMPI: "1", ForwardNoAnswer: to}.Put() },
	"unreachable": func(to state.Target) state.Command { return state.MMTel{IMPI: "1", ForwardUnreachable: to}.Put() },
	"also ring":   func(to state.Target) state.Command { return state.MMTel{IMPI: "1", AlsoRing: to}.Put() },
}

func marked(t *testing.T, st *state.State) *state.State {
	return applied(t, st, Call{State: st, Domain: "x"}.MarkInternal(slices.Collect(st.AllMMTel()), slices.Collect(st.Extensions()))...)
}

// ringsOutside reports whether a call to 1 or 60 tries an outside number.
func ringsOutside(st *state.State) bool {
	for _, number := range []string{"1", "60"} {
		p, _ := Call{State: st, Domain: "x"}.PlanFor(uriOf(number, "x"))
		for _, s := range p.Steps {
			if slices.ContainsFunc(s.Targets, func(t Target) bool { return t.Refusal == "" && len(t.Decision.Steps) > 0 }) {
				return true
			}
		}
	}
	return false
}

func TestAnInternalTargetNeverBecomesAnOutsideNumber(t *testing.T) {
	for _, number := range []string{"40022", "0301234567", "+49301234567", "115", "90301234567", "701"} {
		user := subscriber("u", uriOf(number, "x"))
		for end, holder := range map[string][2]state.Command{
			"removed subscriber":    {user, {RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}}},
			"renumbered subscriber": {user, subscriber("u", "sip:other@x")},
			"removed group":         {group(number, "3"), state.Extension{Number: number}.Put()},
			"removed room":          {state.Extension{Number: number, Room: &state.Room{}}.Put(), state.Extension{Number: number}.Put()},
			"removed attendant":     {attendant(number, true), attendant(number, false)},
		} {
			for place, store := range places {
				st := applied(t, marked(t, berlin(t, holder[0], store(state.Target(number)))), holder[1])
				if ringsOutside(st) || ringsOutside(marked(t, st)) {
					t.Errorf("the %s %s rings outside as the target %q", end, number, place)
				}
			}
		}
	}
}

func TestUnmarkedTargetsStayOutsideUnlessTheyNeedTheAreaCode(t *testing.T) {
	for target, want := range map[state.Target]bool{"40022": false, "0301234567": true, "+49301234567": true, "115": true, "701": true} {
		for place, store := range places {
			if got := ringsOutside(marked(t, berlin(t, store(target)))); got != want {
				t.Errorf("%s as the target %q rings outside: %t, want %t", target, place, got, want)
			}
		}
	}
}

func dial(st *state.State, user, code string) Outcome {
	return Call{State: st, Domain: "x", Now: time.Now(), Caller: uriOf(user, "x")}.ApplyCode(sipmsg.NewRequest("INVITE", uriOf(code, "x")), code)
}

func TestAFeatureCodeKeepsInternalAndLocalNumbersApart(t *testing.T) {
	st := berlin(t, subscriber("u", "sip:115@x"))
	gone := applied(t, st, *dial(st, "1", "*72115").Command, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}})
	if ringsOutside(gone) {
		t.Error("the forwarding to the removed 115 rings the service number")
	}
	if o := dial(gone, "1", "*90115"); o.Command != nil {
		t.Error("a forwarding to 115 is confirmed, though it would be skipped")
	}
	if local := applied(t, gone, *dial(gone, "1", "*7240022").Command); !ringsOutside(local) {
		t.Error("the forwarding to a local number does not ring it")
	}
}

// rings reports whether a call to 1 or 60 tries the user or the mailbox of a number.
func rings(st *state.State, number string) bool {
	for _, called := range []string{"1", "60"} {
		p, _ := Call{State: st, Domain: "x"}.PlanFor(uriOf(called, "x"))
		for _, s := range p.Steps {
			if slices.ContainsFunc(s.Targets, func(t Target) bool { return t.Refusal == "" && strings.HasSuffix(t.Name, number) }) {
				return true
			}
		}
	}
	return false
}

func TestAStoredTargetIsNotTheNumbersNextHolder(t *testing.T) {
	remove := state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}}
	for _, target := range []state.Target{"4022", "alice", "mailbox:4022"} {
		number, mailbox := target.Mailbox()
		user := subscriber("u", uriOf(number, "x"))
		for place, store := range places {
			if mailbox && (place == "member" || place == "also ring") {
				continue
			}
			before := marked(t, berlin(t, user, store(target)))
			stored, _ := before.Subscriber("u")
			for _, c := range []struct {
				name string
				then []state.Command
				want bool
			}{
				{"is replaced", []state.Command{user}, true},
				{"is added again", []state.Command{remove, user}, false},
				{"gives the number to another", []state.Command{subscriber("u", "sip:other@x"), subscriber("v", uriOf(number, "x"))}, false},
				{"is restored", []state.Command{remove, {PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{stored}, Restore: true}}}, true},
			} {
				st := applied(t, before, c.then...)
				if got := rings(st, number); got != c.want || rings(marked(t, st), number) != c.want {
					t.Errorf("the %q target %s %s, and rings: %t", place, target, c.name, got)
				}
			}
		}
	}
}

func TestAUserGetsNoCallThatWasMeantForAGroupARoomOrAnAttendant(t *testing.T) {
	for _, number := range []string{"4022", "sales"} {
		identity, gone := uriOf(number, "x"), state.Extension{Number: number}.Put()
		type life struct{ begin, end state.Command }
		kinds := map[string]life{
			"group":     {group(number, "3"), gone},
			"room":      {state.Extension{Number: number, Room: &state.Room{}}.Put(), gone},
			"attendant": {attendant(number, true), attendant(number, false)},
			"user":      {subscriber("u", identity), state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}}},
		}
		route := state.Route{Incoming: true, Match: "+49305550122", Users: []string{identity}}
		routed := func(st *state.State) bool {
			trunk, _ := st.Trunk("acme")
			return slices.ContainsFunc(dialplan.Incoming(st, "x", trunk, route.Match, "", "").Steps, func(s dialplan.Step) bool {
				return slices.Contains(s.Users, identity)
			})
		}
		for was, first := range kinds {
			for now, next := range kinds {
				for place, store := range places {
					before := marked(t, berlin(t, first.begin, store(state.Target(number)), state.PutRoutes(route)))
					after := marked(t, applied(t, before, first.end, next.begin))
					if !rings(before, number) || !routed(before) {
						t.Errorf("the %s %s is not reached as the target %q, or by its route", was, number, place)
					}
					if want := now != "user"; rings(after, number) != want || routed(after) != want {
						t.Errorf("the %s %s has become a %s: the target %q rings: %t, the route: %t", was, number, now, place, rings(after, number), routed(after))
					}
				}
			}
		}
	}
}

func TestNamingTheNewHolderRevivesNoOtherForwarding(t *testing.T) {
	user := subscriber("u", "sip:4022@x")
	st := marked(t, berlin(t, user, places["always"]("4022")))
	st = applied(t, st, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}}, user)
	st = applied(t, st, *dial(st, "1", "*904022").Command)
	if u, _ := st.MMTel("1"); u.ForwardAlways != "" || u.ForwardBusy != "4022" || !rings(st, "4022") {
		t.Errorf("got %+v", u)
	}
}

func TestARouteIsNotForTheNumbersNextHolder(t *testing.T) {
	user, public := subscriber("u", "sip:4022@x"), "+49305550122"
	for _, r := range []state.Route{{Users: []string{"sip:4022@x"}}, {Mailbox: "sip:4022@x"}} {
		r.Incoming, r.Match = true, public
		steps := func(st *state.State) int {
			trunk, _ := st.Trunk("acme")
			return len(slices.DeleteFunc(dialplan.Incoming(st, "x", trunk, public, "", "").Steps, func(s dialplan.Step) bool {
				return s.Mailbox == "" && !slices.Contains(s.Users, "sip:4022@x")
			}))
		}
		before := marked(t, berlin(t, user, state.PutRoutes(r)))
		after := marked(t, applied(t, before, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}}, user))
		again := applied(t, after, state.PutRoutes(after.Bind(r)))
		if steps(before) != 1 || steps(after) != 0 || steps(again) != 1 {
			t.Errorf("the route to %s has %d, then %d and, added again, %d steps", r.Target(), steps(before), steps(after), steps(again))
		}
		for _, shown := range after.NumbersOf("sip:4022@x") {
			t.Errorf("the next holder shows %s", shown.Match)
		}
	}
}
