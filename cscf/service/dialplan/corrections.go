package dialplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/state"
)

// CorrectionsSetting corrects the built-in numbers of the country: KIND=NUMBER, separated by commas.
// A kind is a service, kindHelp or kindNone.
const CorrectionsSetting = "dial.emergency_corrections"

// The kinds of numbers beside the services.
const (
	kindGeneral = "general"
	kindOther   = "other" // an emergency number that no URN names
	kindHelp    = "help"
	kindNone    = "none" // taken off
)

type correction struct{ kind, number string }

func parseCorrections(text string) (all []correction) {
	for pair := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		kind, number, _ := strings.Cut(strings.ToLower(pair), "=")
		all = append(all, correction{kind, number})
	}
	return all
}

// corrected returns a copy of a country with the value of CorrectionsSetting applied. The general
// number stays, also if the value was written for another country.
func (c *country) corrected(text string) *country {
	out := *c
	out.supplement, out.helpLines = slices.Clone(c.supplement), slices.Clone(c.helpLines)
	for _, x := range parseCorrections(text) {
		switch i := slices.Index(serviceNames[:], x.kind); {
		case i >= 0:
			out.helpLines = without(out.helpLines, x.number)
			out.services[i] = x.number
			if !out.emergency.matches(x.number) {
				out.supplement = append(out.supplement, x.number)
			}
		case x.number == c.sos:
		case x.kind == kindHelp:
			out.dropEmergency(x.number)
			out.helpLines = append(out.helpLines, x.number)
		case x.kind == kindNone:
			out.dropEmergency(x.number)
			out.helpLines = without(out.helpLines, x.number)
			out.takenOff = append(out.takenOff, x.number)
		}
	}
	return &out
}

func (c *country) dropEmergency(number string) {
	c.emergency.except = append(c.emergency.except, number)
	c.supplement = without(c.supplement, number)
	for i := range c.services {
		if c.services[i] == number {
			c.services[i] = ""
		}
	}
}

func without(numbers []string, number string) []string {
	return slices.DeleteFunc(numbers, func(n string) bool { return n == number })
}

// checkCorrections returns the value to store for CorrectionsSetting.
func checkCorrections(st *state.State, text string) (string, error) {
	region, _ := st.Setting(state.CountrySetting)
	c := countryByRegion(region)
	if c == noCountry {
		return "", fmt.Errorf("corrections need a country; set %s first", state.CountrySetting)
	}
	var pairs []string
	all := parseCorrections(text)
	for i, x := range all {
		if err := c.checkCorrection(st, x); err != nil {
			return "", err
		}
		for _, earlier := range all[:i] {
			if x.contradicts(earlier) {
				return "", fmt.Errorf("%s contradicts %s; keep one of them", x, earlier)
			}
		}
		pairs = append(pairs, x.String())
	}
	return strings.Join(pairs, ","), nil
}

func (c *country) checkCorrection(st *state.State, x correction) error {
	builtIn := slices.Contains(c.emergencyNumbers(), x.number) || slices.Contains(c.helpLines, x.number) || c.isHelpLine(x.number)
	switch {
	case !x.isService() && x.kind != kindHelp && x.kind != kindNone:
		return fmt.Errorf("%.40q is not a kind; write KIND=NUMBER with one of %s, %s, %s",
			x.kind, strings.Join(serviceNames[:], ", "), kindHelp, kindNone)
	case x.kind == kindNone && builtIn && !isDigits(x.number): // a range
	case !isDigits(x.number) || len(x.number) < 2 || len(x.number) > maxNumber:
		return fmt.Errorf("%.40q is not a number; write a list such as ambulance=155,help=156,none=151", x.number)
	case x.isService():
	case x.number == c.sos:
		return fmt.Errorf("%s is the general emergency number, which cannot be taken off; leave %s out", x.number, x)
	case slices.Contains(listed(st), x.number):
		return fmt.Errorf("%s is in %s; take it out there first", x.number, state.EmergencySetting)
	case x.kind == kindNone && !builtIn:
		return fmt.Errorf("%s is not a built-in number; list those with 'bellwether emergency list'", x.number)
	case x.kind == kindHelp && len(x.number) > maxExtension:
		return fmt.Errorf("a help line has at most %d digits; give %s a route with --class internal", maxExtension, x.number)
	}
	return nil
}

func (x correction) String() string { return x.kind + "=" + x.number }

func (x correction) isService() bool { return slices.Contains(serviceNames[:], x.kind) }

// contradicts reports whether a service gets two numbers, or a number two meanings. Services may share a number.
func (x correction) contradicts(other correction) bool {
	if x.isService() && other.isService() {
		return x.kind == other.kind && x.number != other.number
	}
	return x.number == other.number && x.kind != other.kind
}

// EmergencyEntry is a row of EmergencyList. Its fields are those of api.EmergencyNumber.
type EmergencyEntry struct {
	Number string
	Kinds  []string
	SentAs string
	Set    bool
}

// EmergencyList lists the emergency numbers, the help lines, and the numbers that are taken off.
func EmergencyList(st *state.State) (list []EmergencyEntry) {
	c, own := countryOf(st), listed(st)
	text, _ := st.Setting(CorrectionsSetting)
	corrections := parseCorrections(text)
	add := func(number string, kinds ...string) *EmergencyEntry {
		set := slices.Contains(own, number) ||
			slices.ContainsFunc(corrections, func(x correction) bool { return x.number == number && slices.Contains(kinds, x.kind) })
		list = append(list, EmergencyEntry{Number: number, Kinds: kinds, Set: set})
		return &list[len(list)-1]
	}
	numbers, general := EmergencyNumbers(st), cmp.Or(append(own, c.sos)...)
	for _, number := range numbers {
		var kinds []string
		if number == general {
			kinds = append(kinds, kindGeneral)
		}
		for i, name := range serviceNames {
			if c.services[i] == number {
				kinds = append(kinds, name)
			}
		}
		if kinds == nil {
			kinds = []string{kindOther}
		}
		if e, sent := add(number, kinds...), c.sentAs(st, number); sent != number {
			e.SentAs = sent
		}
	}
	for _, number := range sorted(slices.Concat(c.helpLines, c.takenOff)) {
		switch {
		case slices.Contains(numbers, number):
		case slices.Contains(c.takenOff, number):
			add(number, kindNone)
		default:
			add(number, kindHelp)
		}
	}
	return list
}
