package reach

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/state"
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
