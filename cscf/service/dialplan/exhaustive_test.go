//go:build !race || soak

package dialplan

import (
	"fmt"
	"testing"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
)

//test:long
func TestEveryRegionReadsEachFormatFromEachTrunk(t *testing.T) {
	for region := range phonenumbers.GetSupportedRegions() {
		c, empty := countryByRegion(region), cluster(t, region)
		for kind := range phonenumbers.UNKNOWN {
			n := phonenumbers.GetExampleNumberForTypeInRegion(region, kind)
			if n == nil {
				continue
			}
			number := phonenumbers.Format(n, phonenumbers.E164)
			national, want := c.format(number, state.FormatNational), nationalDigits(n)
			switch {
			case c.code == northAmerica && len(want) == 10:
				want = number[1:]
			case region == "AR" && kind == phonenumbers.MOBILE: // the library's form loses the area code
				want = "0" + number[len(c.code):]
			}
			if national != want {
				t.Errorf("%s: %s is sent as %s, want %s", region, number, national, want)
			}
			st := apply(t, empty, state.PutRoutes(state.Route{Incoming: true, Match: number, Users: []string{alice}}))
			for _, trunk := range st.Trunks() {
				for _, form := range []string{number, number[1:], national} {
					d := Incoming(st, domain, trunk, form, form, "")
					extension := len(form) < minLocal || form == number[1:] && len(form) <= maxExtension
					if !extension && (summary(d) != alice || d.Caller != number) {
						t.Errorf("%s: %s from %s is %s by %s, want %s", region, form, trunk.Name, d.Number, d.Caller, number)
					}
				}
			}
		}
	}
	expect(t, cluster(t, "AU", state.Route{Match: "+", Trunk: "b"}), map[string]string{"1800123456": "b 1800123456", "1300123456": "b 1300123456", "+61212345678": "b 0212345678"})
}

func TestTenDigitsOfEveryAreaCodeStayInNorthAmerica(t *testing.T) {
	empty := cluster(t, "US", state.Route{Incoming: true, Match: "*", Users: []string{bob}}, state.Route{Incoming: true, Match: "+6562345678", Users: []string{alice}})
	trunk, _ := empty.Trunk("pbx")
	for area := 200; area < 1000; area++ {
		digits := fmt.Sprint(area, "2345678")
		if n, _ := countryOf(empty).public("+1" + digits); n.valid {
			st := apply(t, empty, state.PutRoutes(state.Route{Incoming: true, Match: n.text, Users: []string{alice}}))
			if d := Incoming(st, domain, trunk, digits, digits, ""); summary(d) != alice || d.Caller != n.text {
				t.Errorf("%s rings %s, from %s", digits, summary(d), d.Caller)
			}
		}
	}
	for calling, want := range map[string]string{"9172345678": "+19172345678", "6462345678": "+6462345678", "442079460000": "+442079460000"} {
		if d := Incoming(empty, domain, trunk, "6562345678", calling, ""); summary(d) != alice || d.Caller != want {
			t.Errorf("a call to Singapore rings %s, from %s, want %s", summary(d), d.Caller, want)
		}
	}
}
