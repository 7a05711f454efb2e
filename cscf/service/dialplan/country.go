package dialplan

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
)

// country is how numbers are dialled in one region of libphonenumber.
type country struct {
	region   string // "DE"; "": the cluster has no country
	code     string // "+49"
	national string // national prefix, "0"
	exit     string // the usual international prefix, "00"; "+" if it depends on the carrier
	sos      string // the general emergency number

	supplement []string // emergency numbers that the library lacks
	services   services // their numbers; "": the general one
	helpLines  []string // for MatchesAny
	takenOff   []string // by CorrectionsSetting

	exits, premium                     pattern // match the start of a number
	emergency, short, free, costlyCode pattern // match a whole short number
}

// northAmerica is the code whose numbers are dialled with or without the national prefix.
const northAmerica = "+1"

// pattern matches nothing if it is zero.
type pattern struct {
	re     *regexp.Regexp
	except []string
}

func compile(expression, end string) pattern {
	if expression == "" {
		return pattern{}
	}
	re, _ := regexp.Compile("^(?:" + expression + ")" + end)
	return pattern{re: re}
}

func (p pattern) matches(s string) bool {
	return p.re != nil && p.re.MatchString(s) && !slices.Contains(p.except, s)
}

func (p pattern) cut(s string) (rest string, ok bool) {
	if !p.matches(s) {
		return s, false
	}
	return s[len(p.re.FindString(s)):], true
}

var noCountry = &country{exit: "+"}

// countries compiles the patterns of each region at their first use.
var countries = sync.OnceValue(func() map[string]func() *country {
	// The library has loaded both collections in its init, so these calls cannot fail.
	long, _ := phonenumbers.MetadataCollection()
	short, _ := phonenumbers.ShortNumberMetadataCollection()
	shortByRegion := make(map[string]*phonenumbers.PhoneMetadata)
	for _, m := range short.GetMetadata() {
		shortByRegion[m.GetId()] = m
	}
	all := make(map[string]func() *country)
	for _, m := range long.GetMetadata() {
		if m.GetId() != phonenumbers.REGION_CODE_FOR_NON_GEO_ENTITY {
			all[m.GetId()] = sync.OnceValue(func() *country { return newCountry(m, shortByRegion[m.GetId()]) })
		}
	}
	return all
})

func newCountry(long, short *phonenumbers.PhoneMetadata) *country {
	whole := func(d *phonenumbers.PhoneNumberDesc) pattern { return compile(d.GetNationalNumberPattern(), "$") }
	c := &country{
		region: long.GetId(), code: "+" + strconv.Itoa(int(long.GetCountryCode())), national: long.GetNationalPrefix(),
		exit:  strings.ReplaceAll(cmp.Or(long.GetPreferredInternationalPrefix(), long.GetInternationalPrefix()), "~", ""),
		exits: compile(long.GetInternationalPrefix(), ""), premium: compile(long.GetPremiumRate().GetNationalNumberPattern(), ""),
		emergency: whole(short.GetEmergency()), short: whole(short.GetShortCode()),
		free: whole(short.GetTollFree()), costlyCode: whole(short.GetPremiumRate()),
		sos: short.GetEmergency().GetExampleNumber(), supplement: strings.Fields(supplement[long.GetId()]),
		services: serviceNumbers[long.GetId()], helpLines: strings.Fields(helpLines[long.GetId()]),
	}
	if !isDigits(c.sos) && len(c.supplement) > 0 {
		c.sos = c.supplement[0]
	}
	if !isDigits(c.exit) {
		c.exit = "+"
	}
	// The last match wins. In North America and Australia, 112 is only for mobile phones.
	for _, general := range []string{"911", "999", "112", "000"} {
		if c.emergency.matches(general) {
			c.sos = general
		}
	}
	if c.code == northAmerica && (c.emergency.matches("911") || slices.Contains(c.supplement, "911")) {
		c.sos = "911"
	}
	c.sos = cmp.Or(generalNumbers[c.region], c.sos)
	return c
}

func countryByRegion(region string) *country {
	if region != "" {
		if get := countries()[region]; get != nil {
			return get()
		}
	}
	return noCountry
}

func countryOf(st *state.State) *country {
	region, _ := st.Setting(state.CountrySetting)
	c := countryByRegion(region)
	if corrections, _ := st.Setting(CorrectionsSetting); corrections != "" && c != noCountry {
		return c.corrected(corrections)
	}
	return c
}

// format writes a number as the user part for a trunk.
func (c *country) format(number, format string) string {
	switch {
	case !isGlobal(number) || format == state.FormatE164:
	case format == state.FormatDigits:
		number = number[1:]
	case c != noCountry && strings.HasPrefix(number, c.code):
		number = c.nationalForm(number)
	default:
		number = c.exit + number[1:]
	}
	return strings.ReplaceAll(number, "#", "%23")
}

// nationalForm writes an international number of the country as it is dialled there. Some kinds
// of numbers have no national prefix, such as 1800 in Australia.
func (c *country) nationalForm(number string) string {
	significant := number[len(c.code):]
	if c.code == northAmerica && len(significant) == 10 { // printed without the 1, which a trunk may need
		return c.national + significant
	}
	if n, err := phonenumbers.Parse(number, c.region); err == nil && phonenumbers.IsValidNumber(n) {
		if digits := nationalDigits(n); strings.HasSuffix(digits, significant) {
			return digits
		}
	}
	return c.national + significant
}

func nationalDigits(n *phonenumbers.PhoneNumber) string {
	return phonenumbers.NormalizeDigitsOnly(phonenumbers.Format(n, phonenumbers.NATIONAL))
}
