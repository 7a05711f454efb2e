package dialplan

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"bellwether/controller/state"
)

const (
	domain = "ims.test"
	alice  = "sip:alice@ims.test"
	bob    = "sip:bob@ims.test"
)

func apply(t testing.TB, st *state.State, cmds ...state.Command) *state.State {
	t.Helper()
	st, results := st.Apply(st.Index()+1, cmds)
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return st
}

func set(name, value string) state.Command {
	return state.Command{Set: &state.Set{Name: name, Value: value}}
}

// cluster has the trunks a, b and pbx, each with another format.
func cluster(t testing.TB, region string, routes ...state.Route) *state.State {
	t.Helper()
	return apply(t, state.New(), set(state.CountrySetting, region), set(state.DomainSetting, domain),
		state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{
			{IMPI: "alice", Identities: []state.Identity{{URI: alice}, {URI: "sip:21@ims.test"}}},
			{IMPI: "bob", Identities: []state.Identity{{URI: bob}, {URI: "tel:+49305550122"}, {URI: "sip:110@ims.test"}}},
		}}},
		state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{
			{Identity: bob, Services: state.UserServices{RingSeconds: 20, Owner: state.Owner{IMPI: "bob", External: true}}},
		}}},
		state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a.test", User: "account", Number: "+4930555010"}),
		state.PutTrunk(state.Trunk{Name: "b", Server: "sip:b.test", Format: state.FormatNational}),
		state.PutTrunk(state.Trunk{Name: "pbx", Server: "sip:pbx.test", Format: state.FormatDigits}),
		state.PutRoutes(routes...))
}

func uri(dialled string) string {
	if strings.Contains(dialled, ":") {
		return dialled
	}
	return "sip:" + strings.NewReplacer(" ", "%20", "#", "%23").Replace(dialled) + "@" + domain
}

func summary(d Decision) string {
	words := []string{d.Local}
	if d.Emergency {
		words = append(words, "SOS")
	}
	if d.Status != 0 {
		words = append(words, strconv.Itoa(d.Status), d.Needs)
	}
	for _, s := range d.Steps {
		words = append(append(words, s.Trunk, s.Number, s.Domain), s.Users...)
		if s.Mailbox != "" {
			words = append(words, "mailbox", s.Mailbox)
		}
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// expect dials each key as alice. The value "" means an unchanged local call.
func expect(t *testing.T, st *state.State, cases map[string]string) {
	t.Helper()
	for dialled, want := range cases {
		if want == "" {
			want = uri(dialled)
		}
		d := Outgoing(st, domain, alice, uri(dialled), "id")
		if got := summary(d); got != want {
			t.Errorf("%s: got %q, want %q", dialled, got, want)
		}
		if Emergency(st, uri(dialled)) != d.Emergency {
			t.Errorf("%s: Emergency disagrees with Outgoing", dialled)
		}
	}
}

var world = state.Route{Match: "+", Trunk: "a"}

func TestFormsOfANumber(t *testing.T) {
	st := apply(t, cluster(t, "DE", world), set(state.AreaCodeSetting, "30"))
	for _, form := range []string{
		"+49301234567", "%2B49301234567", "0049301234567", "030 123 45-67", "(030) 1234567", "030/1234567", "+49 (0)30 1234567",
		"+490301234567", "1234567", "0301234567#", "tel:+49-30-1234567", "tel:0301234567;phone-context=ims.test",
		"sip:+49301234567;npdi@IMS.test;user=phone", "030%C2%A0123%E2%80%914567",
	} {
		expect(t, st, map[string]string{form: "a +49301234567"})
	}
	expect(t, st, map[string]string{
		"bob": "", "nobody": "", "21": "", "22": "", "*97": "", "sip:x@other.test": "", "030 5550122": "tel:+49305550122",
		"+49": "484", "00": "484", "+999123456": "484", "116117": "a 116117",
	})
	expect(t, cluster(t, "US", world), map[string]string{"(212) 555-0123": "a +12125550123", "1 212 555 0123": "a +12125550123", "101": ""})
	expect(t, cluster(t, "IT", world), map[string]string{"02 1234 5678": "a +390212345678", "312 345 6789": "a +393123456789"})
	expect(t, cluster(t, ""), map[string]string{"+49301234567": "", "112": ""})
}

func TestTheDefaultClassStopsTollFraud(t *testing.T) {
	const abroad, premium = "403 international", "403 premium"
	expect(t, cluster(t, "DE", world, state.Route{Match: "9", Trunk: "b", Strip: 1}, state.Route{Match: "@b.test", Trunk: "b"},
		state.Route{Match: "+4940", Trunk: "b", Strip: 4, Prepend: "+4420"}), map[string]string{
		"+442079460000": abroad, "00442079460000": abroad, "+49 00442079460000": premium, "01013 0044207946": premium,
		"09001234567": premium, "0900123456789": premium, "11833": premium, "+881612345678": premium, "+449012345678": premium,
		"9 00442079460000": abroad, "9 442079460000": premium, "9 11833": premium, "9*21*0044#": premium, "9 0301234567": "b 0301234567",
		"sip:00442079460000@b.test": abroad, "sip:%30%30442079460000@B.test.": abroad, "sip:x00442079460000@b.test": premium,
		"sip:0900FLOWERS@b.test": premium, "sip:carol@b.test": "b carol b.test", "040 79460000": "a +494079460000",
	})
	expect(t, cluster(t, "US", world), map[string]string{
		"011442079460000": abroad, "1 876 523 0123": abroad, "809 234 5678": abroad, "1 900 234 5678": premium,
		"1010288011442079460000": "", "1 800 234 5678": "a +18002345678",
	})
	expect(t, cluster(t, "AU", world), map[string]string{"0018442079460000": abroad, "14140011442079460000": abroad})
	expect(t, cluster(t, "", world), map[string]string{"+49301234567": abroad})
}

func TestClassesOfUsersAndRoutes(t *testing.T) {
	st := cluster(t, "DE", world, state.Route{Match: "3", Trunk: "pbx"}, state.Route{Match: "+53", Block: true},
		state.Route{Match: "+43", Trunk: "b", Class: state.ClassNational}, state.Route{Match: "+49180", Trunk: "a", Class: state.ClassPremium})
	as := func(class string) *state.State {
		return apply(t, st, state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "alice", Class: class}}})
	}
	expect(t, st, map[string]string{"+4312345678": "b 004312345678", "+43900123456": "403 premium", "01805123456": "403 premium"})
	expect(t, as(state.ClassInternal), map[string]string{"301": "pbx 301", "0301234567": "403 national", "112": "SOS a 112"})
	expect(t, as(state.ClassInternational), map[string]string{"+442079460000": "a +442079460000", "09001234567": "403 premium"})
	expect(t, as(state.ClassPremium), map[string]string{"09001234567": "a +499001234567", "+5371234567": "403"})
	for number, want := range map[string]bool{"+4312345678": true, "+881612345678": true, "09001234567": false, "301": false} {
		if got := Outgoing(as(state.ClassPremium), domain, alice, uri(number), "").International; got != want {
			t.Errorf("%s: International is %v", number, got)
		}
	}
}

func TestOrderOfRoutes(t *testing.T) {
	expect(t, cluster(t, "DE", state.Route{Match: "+49", Trunk: "a"}, state.Route{Match: "+4930", Trunk: "b", Priority: 2},
		state.Route{Match: "+4930", Trunk: "pbx", Priority: 1}, state.Route{Match: "+4989", Trunk: "b", Strip: 2, Prepend: "7#0"}), map[string]string{
		"0301234567": "pbx 49301234567 b 0301234567 a +49301234567", "0891234567": "b 7%230891234567 a +49891234567", "+4312345678": "404",
	})
	st, first := cluster(t, "DE", world, state.Route{Match: "+", Trunk: "b", Weight: 3}), 0
	for i := range 1000 {
		d := Outgoing(st, domain, alice, "tel:+49301234567", fmt.Sprint(i))
		if again := Outgoing(st, domain, alice, "tel:+49301234567", fmt.Sprint(i)); len(d.Steps) != 2 || summary(d) != summary(again) {
			t.Fatalf("one Call-ID gives %q and %q", summary(d), summary(again))
		}
		if d.Steps[0].Trunk == "b" {
			first++
		}
	}
	if first < 700 || first > 800 {
		t.Errorf("weight 3 of 4 got %d of 1000 calls", first)
	}
}

func TestEmergencyCallsGetOut(t *testing.T) {
	st := cluster(t, "DE", state.Route{Match: "+4989", Trunk: "b", Strip: 2}, state.Route{Match: "+44", Trunk: "pbx"},
		state.Route{Match: "+49", Block: true}, state.Route{Match: "112", Block: true}, state.Route{Match: "@pbx.test", Trunk: "pbx"})
	expect(t, st, map[string]string{
		"112": "SOS b 112", "110": "SOS b 110", "+49112": "SOS b 112", "urn:service:sos.fire": "SOS b 112", "sip:112@192.0.2.1": "SOS b 112",
		"1120044": "403", "sip:112@pbx.test": "pbx 112 pbx.test",
	})
	st = apply(t, st, state.PutRoutes(state.Route{Match: state.MatchEmergency, Trunk: "pbx", Prepend: "0"}), set(state.EmergencySetting, "112,19222"))
	expect(t, st, map[string]string{"19222": "SOS pbx 019222 b 19222"})
	expect(t, cluster(t, "US", world), map[string]string{"urn:service:sos": "SOS a 911", "112": "SOS a 911"})
	expect(t, cluster(t, "AU", world), map[string]string{"000": "SOS a 000"})
	expect(t, cluster(t, "DE"), map[string]string{"110": "", "urn:service:sos": ""})
}

func office(t testing.TB) *state.State {
	return cluster(t, "DE", world,
		state.Route{Incoming: true, Match: "+4930555010", Users: []string{alice, bob}, RingSeconds: 20},
		state.Route{Incoming: true, Match: "+4930555010", Mailbox: bob, Priority: 1},
		state.Route{Incoming: true, Match: "+493055501*", Subscribers: true, Strip: 9},
		state.Route{Incoming: true, Match: "+49405550100", From: "b", Users: []string{bob}},
		state.Route{Incoming: true, Match: "*", From: "pbx", Subscribers: true},
		state.Route{Incoming: true, Match: "+*", From: "pbx", Trunk: "b"})
}

func TestIncomingCalls(t *testing.T) {
	st := office(t)
	group := alice + " " + bob + " mailbox " + bob
	for _, tt := range [][3]string{
		{"a", "+4930555010", group}, {"a", "030555010", group}, {"a", "4930555010", group}, {"a", "account", group},
		{"a", "+49305550109", "404"}, {"a", "0305550121", "sip:21@ims.test"}, {"b", "0405550100", bob}, {"a", "0405550100", "404"},
		{"a", "alice", "404"}, {"a", "112", "404"}, {"a", "0891234567", "404"}, {"pbx", "alice", alice}, {"pbx", "*98", "404"},
		{"pbx", "49891234567", "b 0891234567"}, {"pbx", "442079460000", "403 international"}, {"pbx", "112", "SOS b 112"},
	} {
		trunk, _ := st.Trunk(tt[0])
		if d := Incoming(st, domain, trunk, tt[1], "0171 2345678", "id"); summary(d) != tt[2] || d.Caller != "+491712345678" {
			t.Errorf("%s from %s: got %q by %q, want %q", tt[1], tt[0], summary(d), d.Caller, tt[2])
		}
	}
	expect(t, st, map[string]string{"0405550100": bob, "0305550121": "sip:21@ims.test", "030555010": "sip:+4930555010@ims.test"})
}

func TestCallerID(t *testing.T) {
	st := cluster(t, "DE", world)
	for _, tt := range []struct {
		name, user, want string
		change           state.Command
	}{
		{"another trunk's number is not used", alice, "+4930555010", state.PutRoutes(state.Route{Incoming: true, Match: "+49401", From: "b", Users: []string{alice}})},
		{"a group's number", alice, "+49402", state.PutRoutes(state.Route{Incoming: true, Match: "+49402", Users: []string{alice, bob}})},
		{"the extension in a block", alice, "+4940321", state.PutRoutes(state.Route{Incoming: true, Match: "+49403*", Subscribers: true, Strip: 5})},
		{"an own incoming number", alice, "+49404", state.PutRoutes(state.Route{Incoming: true, Match: "+49404", Users: []string{alice}})},
		{"a tel identity", bob, "+49305550122", state.PutRoutes()},
		{"the own setting", bob, "+49405", state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "bob", Number: "+49405"}}}},
	} {
		st = apply(t, st, tt.change)
		if got := Outgoing(st, domain, tt.user, uri("0891234567"), "").Steps[0].CallerID; got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// FuzzDial checks that nothing takes a caller of the default class abroad.
func FuzzDial(f *testing.F) {
	for _, seed := range []string{"+49 (0)30 1234567", "900442079460000", "+49%30044", "112", "alice", "+", "9"} {
		f.Add(seed)
	}
	st := apply(f, office(f), set(state.AreaCodeSetting, "30"), state.PutRoutes(state.Route{Match: "9", Trunk: "b", Strip: 1}, state.Route{Match: "@b.test", Trunk: "b"}))
	pbx, _ := st.Trunk("pbx")
	f.Fuzz(func(t *testing.T, user string) {
		for _, d := range []Decision{
			Outgoing(st, domain, alice, uri(user), ""), Outgoing(st, domain, alice, "sip:"+user+"@b.test", ""), Incoming(st, domain, pbx, user, user, ""),
		} {
			if (d.Local != "" || d.Status != 0) == (len(d.Steps) > 0) {
				t.Fatalf("got %+v", d)
			}
			for _, s := range d.Steps {
				if len(s.Number) > maxExtension && strings.HasPrefix(s.Number, "00") || isGlobal(s.Number) && !strings.HasPrefix(s.Number, "+49") {
					t.Fatalf("%q goes out as %s", user, s.Number)
				}
			}
		}
	})
}

func TestOnlyAnExtensionSeesTheCallersExtension(t *testing.T) {
	st := cluster(t, "DE", state.Route{Match: "+", Trunk: "a"}, state.Route{Match: "8", Trunk: "a"}, state.Route{Match: "112", Trunk: "a", Prepend: "0"})
	for dialled, want := range map[string]string{"801": "21", "112": "+4930555010", "116117": "+4930555010", "0891234567": "+4930555010"} {
		if got := Outgoing(st, domain, alice, uri(dialled), "id").Steps[0].CallerID; got != want {
			t.Errorf("%s sees %s, want %s", dialled, got, want)
		}
	}
}
