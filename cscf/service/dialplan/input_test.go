package dialplan

import (
	"strings"
	"testing"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
)

func TestSettings(t *testing.T) {
	for _, tt := range [][4]string{
		{"", state.CountrySetting, "de", "DE"}, {"", state.CountrySetting, "UK", ""}, {"", state.AreaCodeSetting, "30", ""},
		{"DE", state.AreaCodeSetting, "(030)", "30"}, {"RU", state.AreaCodeSetting, "812", "812"},
		{"DE", state.EmergencySetting, "112, 19222", "112,19222"}, {"DE", state.EmergencySetting, "fire", ""},
	} {
		if got, err := ParseSetting(cluster(t, tt[0]), tt[1], tt[2]); got != tt[3] || (err != nil) != (got == "") {
			t.Errorf("%v: got %q, %v", tt, got, err)
		}
	}
}

func TestAnExtensionThatIsAnEmergencyNumberIsReported(t *testing.T) {
	if got := (Network{Domain: domain}).Access(cluster(t, "DE", world)).Problems; len(got) != 1 || !strings.Contains(got[0].Text, "110") {
		t.Errorf("got %q", got)
	}
}

func TestEveryCountryDialsItsExampleNumbers(t *testing.T) {
	for region := range countries() {
		st := cluster(t, region, world)
		for _, kind := range []phonenumbers.PhoneNumberType{phonenumbers.FIXED_LINE, phonenumbers.MOBILE} {
			n := phonenumbers.GetExampleNumberForTypeInRegion(region, kind)
			if n == nil {
				continue
			}
			dialled := phonenumbers.NormalizeDigitsOnly(phonenumbers.Format(n, phonenumbers.NATIONAL))
			if region == "AR" && kind == phonenumbers.MOBILE {
				dialled = "0111523456789" // the library's national format loses the area code
			}
			got, want := summary(Outgoing(st, domain, alice, uri(dialled), "")), "a "+phonenumbers.Format(n, phonenumbers.E164)
			if len(dialled) >= minLocal && got != want {
				t.Errorf("%s, %s: got %q, want %q", region, dialled, got, want)
			}
		}
	}
}

func FuzzParseMatch(f *testing.F) {
	for _, seed := range []string{"any", "030*", "00", "@", "example.org", "+49 (0)30", "**"} {
		f.Add(seed, false)
		f.Add(seed, true)
	}
	st := cluster(f, "DE")
	f.Fuzz(func(t *testing.T, text string, incoming bool) {
		if match, err := ParseMatch(st, text, incoming); (err == nil) == (match == "") {
			t.Fatalf("got %q, %v", match, err)
		}
	})
}
