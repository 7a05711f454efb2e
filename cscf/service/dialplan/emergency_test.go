package dialplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
)

var (
	outsideLine = state.Route{Match: "9", Trunk: "a", Strip: 1}
	noBob       = state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: "bob", Identities: []state.Identity{{URI: bob}}}}}}
)

func expectFrom(t *testing.T, st *state.State, name string, cases map[string]string) {
	t.Helper()
	trunk, _ := st.Trunk(name)
	for called, want := range cases {
		if got := summary(Incoming(st, domain, trunk, called, "", "id")); got != want {
			t.Errorf("%s from %s: got %q, want %q", called, name, got, want)
		}
	}
}

func TestEveryRegionReachesItsEmergencyNumbers(t *testing.T) {
	for region := range supplement {
		if countryByRegion(region) == noCountry {
			t.Errorf("%s is no region", region)
		}
	}
	for region := range phonenumbers.GetSupportedRegions() {
		t.Run(region, func(t *testing.T) {
			st := apply(t, cluster(t, region, outsideLine), noBob, set(state.ClassSetting, state.ClassInternal))
			c, numbers := countryOf(st), EmergencyNumbers(st)
			if !slices.Contains(numbers, c.sos) {
				t.Errorf("%q lack the general number %q", numbers, c.sos)
			}
			for n := range 1000 {
				if number := fmt.Sprintf("%03d", n); c.isEmergency(st, number) != slices.Contains(numbers, number) {
					t.Errorf("the list %q is wrong about %s", numbers, number)
				}
			}
			expect(t, st, map[string]string{"urn:service:sos": "SOS a " + c.sos})
			for _, number := range numbers {
				sent := cmp.Or(aliases[region][number], number)
				if number == "112" && c.emergency.matches(number) && !slices.Contains(c.services[:], number) {
					sent = c.sos
				}
				for _, prefix := range []string{"", "9", c.national, "9" + c.national, c.code} {
					// The prefix may make it another emergency number, or somebody's telephone.
					n, _ := c.public(prefix + number)
					if prefix == "" || !n.valid && !slices.Contains(numbers, prefix+number) {
						expect(t, st, map[string]string{prefix + number: "SOS a " + sent})
					}
				}
			}
		})
	}
}

func TestEmergencyNumbersBehindPrefixes(t *testing.T) {
	for region, number := range map[string]string{"ES": "091", "JP": "118", "FR": "196", "AT": "140", "CH": "145"} {
		expect(t, cluster(t, region, world), map[string]string{number: "SOS a " + number})
	}
	us := cluster(t, "US", outsideLine, state.Route{Match: "55", Trunk: "b", Strip: 2, Prepend: "911"})
	expect(t, us, map[string]string{"9911": "SOS a 911", "1911": "SOS a 911", "988": "a 988", "55": "SOS b 911", "99112": "a 9112", "9411": "a 411"})
	expect(t, apply(t, us, set(state.EmergencySetting, "9911")), map[string]string{"9911": "SOS a 911", "urn:service:sos": "SOS a 911"})
	expect(t, cluster(t, "US", world, state.Route{Match: "7", Trunk: "a", Strip: 1, Prepend: "+1"}), map[string]string{"7911": "SOS a 911", "711": "a 711"})
	expect(t, cluster(t, "DE", world, state.Route{Match: "9", Trunk: "pbx", Strip: 1, Prepend: "0"}), map[string]string{"9112": "SOS pbx 0112 a 112"})
	expectFrom(t, cluster(t, "US", state.Route{Incoming: true, Match: "9*", From: "pbx", Trunk: "a", Strip: 1}), "pbx",
		map[string]string{"9911": "SOS a 911", "988": "a 988", "911": "SOS a 911"})
	expectFrom(t, office(t), "pbx", map[string]string{"0112": "SOS b 112", "+49112": "SOS b 112"})
}

func TestAnExtensionKeepsItsNumber(t *testing.T) {
	st := cluster(t, "AT", world, outsideLine, state.Route{Match: "12", Trunk: "pbx"}, state.Route{Match: "8", Trunk: "pbx", Strip: 1},
		state.Route{Match: "7", Trunk: "pbx", Strip: 1, Class: state.ClassInternal},
		state.Route{Incoming: true, Match: "*", From: "pbx", Subscribers: true}, state.Route{Incoming: true, Match: "*", From: "pbx", Trunk: "a", Priority: 1},
		state.Route{Incoming: true, Match: "*", From: "b", Trunk: "pbx"})
	attendant, err := st.PublishServices(map[string]state.UserServices{uri("141"): {Attendant: true}})
	if err != nil {
		t.Fatal(err)
	}
	st = apply(t, st, attendant[0], state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{
		{IMPI: "carol", Identities: []state.Identity{{URI: uri("140")}, {URI: uri("9112")}}},
	}}})
	expect(t, st, map[string]string{
		"140": "", "141": "", "9112": "", "128": "pbx 128", "8140": "pbx 140", "7133": "pbx 133",
		"8133": "SOS pbx 133", "9140": "SOS a 140", "122": "SOS a 122", "142": "a 142",
	})
	expectFrom(t, st, "pbx", map[string]string{"140": uri("140"), "142": "a 142"})
	expectFrom(t, st, "b", map[string]string{"142": "pbx 142"})
	notes := fmt.Sprint(Notes(st, state.CountrySetting), Network{Domain: domain}.Access(st).Problems)
	for _, want := range []string{"112, 122, 128, 133, 140, 144;", "140 go to sip:140@", "9112 go to", "calls to 128, ", "8133 are emergency calls"} {
		if !strings.Contains(notes, want) {
			t.Errorf("want %q in:\n%s", want, notes)
		}
	}
	expect(t, apply(t, st, set(state.EmergencySetting, "140,128")), map[string]string{"140": "SOS a 140", "128": "SOS a 128"})
}
