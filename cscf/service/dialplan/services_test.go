package dialplan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/state"
)

const urn = "urn:service:sos"

var (
	onlyEmergency = state.Route{Match: state.MatchEmergency, Trunk: "b"}
	internalClass = set(state.ClassSetting, state.ClassInternal)
)

func TestEachServiceHasAnEmergencyNumberOfItsCountry(t *testing.T) {
	for region, numbers := range serviceNumbers {
		st := apply(t, cluster(t, region, onlyEmergency), internalClass)
		for i, number := range numbers {
			if number == "" {
				number = countryOf(st).sos
			}
			if !slices.Contains(EmergencyNumbers(st), number) {
				t.Errorf("%s: %s has %q, which is no emergency number", region, serviceNames[i], number)
			}
			expect(t, st, map[string]string{urn + "." + serviceNames[i]: "SOS b " + number})
		}
	}
	for region, numbers := range aliases {
		c := countryByRegion(region)
		for alias, number := range numbers {
			if !slices.Contains(c.supplement, alias) || !c.emergency.matches(number) {
				t.Errorf("%s: the alias %s leads to %s", region, alias, number)
			}
		}
	}
}

func TestAURNReachesItsService(t *testing.T) {
	for region, cases := range map[string]map[string]string{
		"JP": {
			"": "110", ".ambulance": "119", ".fire": "119", ".police": "110", ".marine": "118", ".Ambulance.air": "119", ".ecall.manual": "110", ".": "110",
			".country-specific.jp.118": "118", ".COUNTRY-SPECIFIC.JP.119": "119", ".country-specific.jp.189": "189",
			".country-specific.cn.119": "110", ".country-specific.jp.0990123456": "110", ".country-specific.jp": "110", ".country-specific.jp.": "110",
		},
		"CN": {".ambulance": "120", ".fire": "119", ".mountain": "110"},
		"NO": {".ambulance": "113", ".fire": "110", ".police": "112"},
		"DE": {".police": "110", ".ambulance": "112", ".country-specific.de.116xxx": "112"},
		"AT": {".mountain": "140", ".gas": "128"},
		"CH": {".poison": "145", ".country-specific.ch.911": "112"},
		"US": {".ambulance": "911"},
	} {
		st := cluster(t, region, world)
		for service, number := range cases {
			expect(t, st, map[string]string{urn + service: "SOS a " + number, "URN:Service:SOS" + service: "SOS a " + number})
		}
	}
	own := apply(t, cluster(t, "JP", world), set(state.EmergencySetting, "2222"))
	expect(t, own, map[string]string{urn: "SOS a 2222", urn + ".gas": "SOS a 2222", urn + ".fire": "SOS a 119"})
	expect(t, cluster(t, "JP", state.Route{Match: "110", Trunk: "a"}), map[string]string{urn + ".ambulance": "SOS a 110"})
}

func TestAnAliasIsSentAsTheCountrysNumber(t *testing.T) {
	nz := cluster(t, "NZ", world, state.Route{Incoming: true, Match: "*", From: "pbx", Trunk: "a"})
	expect(t, nz, map[string]string{"111": "SOS a 111", "112": "SOS a 111", "911": "SOS a 111"})
	expectFrom(t, nz, "pbx", map[string]string{"112": "SOS a 111"})
	expect(t, apply(t, nz, set(state.EmergencySetting, "112")), map[string]string{"112": "SOS a 112"})
	expect(t, apply(t, nz, withExtension("112")), map[string]string{"112": "", "911": "SOS a 111"})
	expect(t, cluster(t, "CH", outsideLine), map[string]string{"911": "SOS a 112", "9911": "SOS a 112"})
	expect(t, cluster(t, "PT", world, state.Route{Match: "9", Trunk: "pbx"}), map[string]string{"911": "pbx 911"})
	expect(t, cluster(t, "PT", world), map[string]string{"911": "SOS a 112", "911234567": "a +351911234567"})
}

func withExtension(number string) state.Command {
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: number, Identities: []state.Identity{{URI: uri(number)}}}}}}
}

func TestEveryClassReachesEachHelpLineWithoutAnEmergency(t *testing.T) {
	for region, numbers := range helpLines {
		c := countryByRegion(region)
		plain := apply(t, cluster(t, region, onlyEmergency), internalClass)
		coded := apply(t, cluster(t, region, outsideLine), internalClass)
		for number := range strings.FieldsSeq(strings.ReplaceAll(numbers, "xxx", "987")) {
			expect(t, plain, map[string]string{number: "b " + number})
			expect(t, coded, map[string]string{number: "a " + number, "9" + number: "a " + number})
			for _, form := range []string{c.code + number, c.national + number} {
				if !c.isValid(form) {
					expect(t, plain, map[string]string{form: "b " + number})
				}
			}
		}
	}
}

func TestAHelpLineIsAnOrdinaryCall(t *testing.T) {
	for region, number := range map[string]string{"FR": "3919", "IT": "116117", "NZ": "105", "NL": "144", "DE": "19222", "AT": "147", "US": "988"} {
		st := cluster(t, region, world, onlyEmergency)
		expect(t, st, map[string]string{number: "a " + number + " b " + number})
		expect(t, apply(t, st, withExtension(number)), map[string]string{number: ""})
		expect(t, apply(t, st, state.PutRoutes(state.Route{Match: number[:2], Trunk: "pbx"})), map[string]string{number: "pbx " + number})
		expect(t, apply(t, st, state.PutRoutes(state.Route{Match: number, Block: true})), map[string]string{number: "403"})
		expect(t, cluster(t, region), map[string]string{number: ""})
		if IsEmergency(st, domain, uri(number)) {
			t.Errorf("%s is an emergency number in %s", number, region)
		}
	}
	expect(t, cluster(t, "FR", world, state.Route{Match: "1", Trunk: "a", Strip: 1}), map[string]string{"115": "a 115", "117": "SOS a 17", "3920": "403 premium"})
	expect(t, cluster(t, "NZ", world, state.Route{Match: "10", Trunk: "a", Strip: 1, Prepend: "+64930012"}), map[string]string{"105": "a +6493001205"})

	st := cluster(t, "US", world)
	for site, want := range map[Site]string{{PN: "far"}: "404", {PN: "far", Share: true}: "a 988", {PN: "far", ShareEmergency: true}: "a 988"} {
		d, _ := Sites{Self: "here", Trunks: map[string]Site{"a": site}}.Outgoing(st, domain, alice, uri("988"), "id")
		if got := summary(d); got != want {
			t.Errorf("over a trunk at %+v: got %q, want %q", site, got, want)
		}
	}
}

func TestTheOperatorCorrectsTheNumbers(t *testing.T) {
	st := apply(t, cluster(t, "CZ", world), internalClass, set(state.EmergencySetting, "112,159"))
	value, err := ParseSetting(st, CorrectionsSetting, "None=151, none=150 help=156,help=1221,mountain=1210,police=112,none=116123")
	if want := "none=151,none=150,help=156,help=1221,mountain=1210,police=112,none=116123"; value != want {
		t.Fatalf("got %q and %v, want %q", value, err, want)
	}
	corrected := apply(t, st, set(CorrectionsSetting, value))
	expect(t, apply(t, corrected, withExtension("151")), map[string]string{
		"151": "", "156": "a 156", "1221": "a 1221", "1210": "SOS a 1210", "158": "SOS a 158", "116123": "403 national", "116111": "a 116111",
		urn + ".mountain": "SOS a 1210", urn + ".police": "SOS a 112", urn + ".fire": "SOS a 112", urn + ".ambulance": "SOS a 155",
	})
	expect(t, st, map[string]string{"151": "SOS a 151", "156": "SOS a 156", urn + ".fire": "SOS a 150"})
	list := fmt.Sprint(EmergencyList(corrected))
	for _, want := range []string{"{112 [general police]  true}", "{155 [ambulance]  false}", "{158 [other]  false}", "{159 [other]  true}",
		"{1210 [mountain]  true}", "{151 [none]  true}", "{156 [help]  true}", "{116xxx [help]  false}"} {
		if !strings.Contains(list, want) {
			t.Errorf("want %s in %s", want, list)
		}
	}
	expect(t, apply(t, cluster(t, "JP", world), noBob, set(CorrectionsSetting, "none=110")), map[string]string{"110": "SOS a 110"})
	expect(t, apply(t, st, set(CorrectionsSetting, "none=116xxx")), map[string]string{"116111": "403 national"})

	for text, want := range map[string]string{
		"none=112": "is the general emergency number", "help=112": "is the general emergency number", "none=159": "take it out there first",
		"151": "is not a kind", "doctor=141": "is not a kind", "fire=": "is not a number", "help=15x": "is not a number", "fire=+420150": "is not a number",
		"none=1234": "is not a built-in number", "help=900123456": "at most 6 digits", "fire=150,fire=151": "contradicts", "none=155,ambulance=155": "contradicts",
	} {
		if _, err := ParseSetting(st, CorrectionsSetting, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	if _, err := ParseSetting(cluster(t, ""), CorrectionsSetting, "help=156"); err == nil {
		t.Error("a correction is accepted without a country")
	}
}
