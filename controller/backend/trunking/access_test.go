package trunking

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
	"bellwether/packaging/soak"
)

const domain, sosURN = "example.org", "urn:service:sos"

// installation is a cluster, or a ring if it has PNs.
type installation struct {
	st       *state.State
	sites    dialplan.Sites
	pns      []string
	hadTrunk bool
	report   trunkstatus.Report
	stored   func() error // is called after each command, and may stop the change
}

func (in *installation) store(_ context.Context, cmd state.Command) error {
	var results []state.Result
	in.st, results = in.st.Apply(in.st.Index()+1, []state.Command{cmd})
	in.hadTrunk = in.hadTrunk || len(in.st.Trunks()) > 0
	if err := results[0].Check(); err != nil || in.stored == nil {
		return err
	}
	return in.stored()
}

func decideInRing(st *state.State, at dialplan.Sites, caller, uri string) (dialplan.Decision, []dialplan.Step) {
	return at.Outgoing(st, domain, caller, uri, "")
}

func (in *installation) admin() *Admin {
	a := &Admin{State: in.st, Home: home.Network{Domain: domain}, Propose: in.store, Refusal: Refused, Record: func(context.Context, string, string, string) {}}
	a.Status = func(context.Context, trunkstatus.Query) (trunkstatus.Report, error) { return in.report, nil }
	a.Identity = func(name string) (string, error) {
		return "sip:" + strings.TrimSuffix(strings.TrimPrefix(name, "sip:"), "@"+domain) + "@" + domain, nil
	}
	if in.pns == nil {
		return a
	}
	a.Ring = &Ring{
		Domain: domain, Sites: in.sites, Decide: decideInRing,
		Members: func(context.Context) map[string]bool { return map[string]bool{in.pns[0]: true, in.pns[1]: true} },
		Check:   func(context.Context, string) error { return nil },
		Store: func(ctx context.Context, cmds []state.Command, sites dialplan.Sites) (err error) {
			in.sites = sites
			for _, cmd := range cmds {
				err = errors.Join(err, in.store(ctx, cmd))
			}
			return err
		},
	}
	return a
}

// call is a dial string at a site.
type call struct{ pn, dialled string }

// working returns the calls that reach the emergency services, by the decision of a worker or a PN.
func (in *installation) working(dialled ...string) map[call]bool {
	pns, all := in.pns, map[call]bool{}
	if pns == nil {
		pns = []string{""}
	}
	for _, pn := range pns {
		for _, number := range dialled {
			uri := number
			if number != sosURN {
				uri = "sip:" + number + "@" + domain
			}
			var d dialplan.Decision
			if pn == "" {
				d = dialplan.Outgoing(in.st, domain, "", uri, "id")
			} else {
				d, _ = dialplan.Sites{Self: pn, Trunks: in.sites.Trunks}.Outgoing(in.st, domain, "", uri, "id")
			}
			if d.Emergency && len(d.Steps) > 0 {
				all[call{pn, number}] = true
			}
		}
	}
	return all
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// change makes a random change, which may be refused, and returns what it is and its warnings.
func (in *installation) change(ctx context.Context, r *rand.Rand) (what string, warnings []string) {
	a, trunk := in.admin(), pick(r, "a", "a", "b")
	route := pick(r, api.Route{Match: "any"}, api.Route{Match: "+49"}, api.Route{Match: "+1"}, api.Route{Match: "+44"}, api.Route{Match: "emergency"},
		api.Route{Match: "112"}, api.Route{Match: "9", Strip: 1}, api.Route{Match: "7", Strip: 1}, api.Route{Match: "91"}, api.Route{Match: "55", Strip: 2, Prepend: "112"})
	route.Trunk = trunk
	var result api.DialPlanResult
	switch r.IntN(12) {
	case 0, 1:
		s := api.DefaultTrunk()
		if s.Name, s.Server, s.Number = trunk, trunk+".test", pick(r, "", "+4930555010"); in.pns != nil {
			s.PN, s.ShareEmergency = pick(r, in.pns...), pick(r, true, false)
		}
		what = fmt.Sprintf("trunk set %+v", s)
		result, _ = a.PutTrunk(ctx, api.TrunkChange{Settings: s, Replace: true})
	case 2:
		what = "trunk remove " + trunk
		result, _ = a.RemoveTrunk(ctx, api.TrunkRemoval{Name: trunk, Force: r.IntN(2) == 0})
	case 3, 4, 5:
		what = "route add " + route.String()
		result, _ = a.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{route}})
	case 6, 7:
		what = "route remove " + route.String()
		result, _ = a.RemoveRoutes(ctx, api.RouteRemoval{Route: route})
	case 8:
		what = "route import --replace " + trunk
		result, _ = a.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: "+33", Trunk: trunk}}, Replace: true})
	case 9:
		identity := "sip:" + pick(r, "21", "110", "112", "911", "9112", "9911", "7112", "0112", "1911", "55", "19222") + "@" + domain
		clashes, _ := a.EmergencyClashes(ctx, []string{identity})
		for _, c := range clashes {
			result.Warnings = append(result.Warnings, c.Text)
		}
		what = "subscriber add " + identity
		_ = in.store(ctx, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: identity, Identities: []state.Identity{{URI: identity}}}}}})
	default:
		set := pick(r, state.Set{Name: state.CountrySetting, Value: pick(r, "DE", "DE", "US", "US", "")}, state.Set{Name: state.EmergencySetting, Value: pick(r, "", "19222")},
			state.Set{Name: dialplan.CorrectionsSetting, Value: pick(r, "", "none=110", "help=110")})
		what = "settings set " + set.Name + " " + set.Value
		_ = in.store(ctx, state.Command{Set: &set})
		result.Warnings = slices.DeleteFunc(in.admin().SettingNotes(ctx, set.Name, a.State), func(note string) bool { return !strings.HasPrefix(note, "warning") })
	}
	return what, result.Warnings
}

func newInstallation(pns ...string) *installation {
	st, _ := state.New().Apply(1, []state.Command{{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}}})
	in := &installation{st: st, pns: pns}
	if pns != nil {
		in.sites.Self = pns[0]
	}
	return in
}

//test:long -short
func TestNoChangeSilentlyTakesAnEmergencyNumberAway(t *testing.T) {
	forms := []string{sosURN, "55"}
	for _, prefix := range []string{"", "9", "7", "0", "1", "90", "91"} {
		forms = append(forms, prefix+"112", prefix+"110", prefix+"911", prefix+"19222")
	}
	r, losses := rand.New(rand.NewPCG(soak.Seed(t), 0)), 0
	runs := 20
	if testing.Short() {
		runs = 6
	}
	for i := range runs {
		in := newInstallation([][]string{nil, {"10.1.0.1:7500", "10.2.0.1:7500"}}[i%2]...)
		var history []string
		now := in.working(forms...)
		for range 60 {
			before, lost := in.st, now
			what, warnings := in.change(t.Context(), r)
			if in.st == before {
				continue
			}
			history = append(history, what)
			now = in.working(forms...)
			maps.DeleteFunc(lost, func(c call, _ bool) bool { return now[c] })
			losses += len(lost)
			for c := range lost {
				names := func(w string) bool {
					return strings.Contains(w, c.dialled) || strings.Contains(w, " more") || strings.Contains(w, "no trunk carries") && strings.Contains(w, c.pn)
				}
				if !slices.ContainsFunc(warnings, names) || strings.HasPrefix(what, "route import") && c.dialled == sosURN {
					t.Fatalf("%v is lost with the warnings %q, after\n%s", c, warnings, strings.Join(history, "\n"))
				}
			}
			if err := in.agree(t.Context(), forms, now); err != nil {
				t.Fatalf("%v, after\n%s", err, strings.Join(history, "\n"))
			}
		}
	}
	if losses == 0 {
		t.Error("no call was lost, so the changes test nothing")
	}
}

// agree compares what check and the alarm read with the calls that work.
func (in *installation) agree(ctx context.Context, forms []string, working map[call]bool) error {
	a := in.admin()
	check, _ := a.EmergencyAccess(ctx)
	alarms := a.sites(ctx).Routes(in.st).Of(dialplan.NoRoute)
	for _, site := range check.Sites {
		for _, dialled := range forms {
			if got, want := slices.Contains(site.Numbers, dialled), working[call{site.PN, dialled}]; got != want {
				return fmt.Errorf("check says that %s works at %q: %t, want %t", dialled, site.PN, got, want)
			}
		}
		checked := slices.ContainsFunc(check.Problems, func(p api.EmergencyProblem) bool { return p.Kind == "no_route" && p.PN == site.PN })
		alarmed := slices.ContainsFunc(alarms, func(p dialplan.Problem) bool { return p.PN == site.PN })
		numbers := append(dialplan.EmergencyNumbers(in.st), sosURN)
		reached := in.working(numbers...)
		fails := slices.ContainsFunc(numbers, func(n string) bool { return !reached[call{site.PN, n}] && dialplan.Identity(in.st, domain, n) == "" })
		if checked != alarmed || alarmed && !in.hadTrunk || alarmed && !fails || !alarmed && in.hadTrunk && !working[call{site.PN, sosURN}] {
			return fmt.Errorf("at %q check warns: %t, the alarm: %t; a number fails: %t, there was a trunk: %t", site.PN, checked, alarmed, fails, in.hadTrunk)
		}
	}
	return nil
}

func TestAnInterruptedImportLeavesTheWayToTheEmergencyServices(t *testing.T) {
	in, trunk := newInstallation(), state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a.test"})
	if err := errors.Join(in.store(t.Context(), trunk), in.store(t.Context(), state.PutRoutes(state.Route{Match: "+", Trunk: "a"}))); err != nil {
		t.Fatal(err)
	}
	in.stored = func() error {
		if len(in.working("112")) == 0 {
			return errors.New("112 has no trunk")
		}
		return nil
	}
	if _, err := in.admin().PutRoutes(t.Context(), api.RouteChange{Routes: []api.Route{{Match: "+33", Trunk: "a"}}, Replace: true}); err != nil {
		t.Error(err)
	}
}

func TestTheAccessLeavesOutTrunksThatAreDown(t *testing.T) {
	in := &installation{pns: []string{"north", "ship"}, sites: dialplan.Sites{Trunks: map[string]dialplan.Site{
		"a": {PN: "north", ShareEmergency: true}, "b": {PN: "south", ShareEmergency: true},
	}}}
	in.st, _ = state.New().Apply(1, []state.Command{
		{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}},
		state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a.test", Number: "+49305550100"}),
		state.PutTrunk(state.Trunk{Name: "b", Server: "sip:b.test", Number: "+49895550100"}),
		state.PutRoutes(state.Route{Match: "+", Trunk: "a", Priority: 1}, state.Route{Match: "+", Trunk: "b", Priority: 2}),
	})
	for _, step := range []struct {
		fails trunkstatus.Trunk
		want  string
	}{
		{want: "north [a b] +49305550100 false; ship [a b] +49305550100 true; "},
		{trunkstatus.Trunk{Name: "a", State: trunkstatus.Down}, "north [b] +49305550100 true; ship [b] +49895550100 true; "},
		{trunkstatus.Trunk{Name: "b", State: trunkstatus.Unknown}, "north []  false; ship []  false; trunks_down north; trunks_down ship; "},
	} {
		in.report.Trunks = append(in.report.Trunks, step.fails)
		access, err := in.admin().EmergencyAccess(t.Context())
		got := ""
		for _, s := range access.Sites {
			got += fmt.Sprintf("%s %v %s %t; ", s.PN, s.Trunks, s.CallerID, s.Elsewhere)
		}
		for _, p := range access.Problems {
			got += p.Kind + " " + p.PN + "; "
		}
		if err != nil || got != step.want {
			t.Errorf("got %q, %v; want %q", got, err, step.want)
		}
	}
}

func TestTheBackupTrunkOfEmergencyCallsStaysSecondOrIsMissed(t *testing.T) {
	in := newInstallation()
	for _, cmd := range []state.Command{
		state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a.test", Number: "+49305550100"}), state.PutTrunk(state.Trunk{Name: "b", Server: "sip:b.test"}),
		state.PutRoutes(state.Route{Match: "+", Trunk: "a", Priority: 10}, state.Route{Match: "+", Trunk: "b", Priority: 20}),
	} {
		if err := in.store(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	_, err := in.admin().PutRoutes(t.Context(), api.RouteChange{Routes: []api.Route{{Match: "+33", Trunk: "b"}}, Replace: true})
	if access, _ := in.admin().EmergencyAccess(t.Context()); err != nil || !slices.Equal(access.Sites[0].Trunks, []string{"a", "b"}) {
		t.Errorf("after the import the access is %+v, %v", access, err)
	}
	result, err := in.admin().RemoveRoutes(t.Context(), api.RouteRemoval{Route: api.Route{Match: "emergency", Trunk: "b"}})
	if err != nil || !slices.Contains(result.Warnings, "emergency calls no longer fall back to trunk b") {
		t.Errorf("the removal warns %q, %v", result.Warnings, err)
	}
}
