package dialplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"bellwether/controller/state"
)

// ParseNumber returns the +E.164 form of a number as an operator writes it.
func ParseNumber(st *state.State, text string) (string, error) {
	dialled, _ := clean(text)
	if n, ok := countryOf(st).public(dialled); ok {
		return n.text, nil
	}
	if isGlobal(dialled) && isDigits(dialled[1:]) {
		return dialled, nil
	}
	return "", fmt.Errorf("%.40q is not a telephone number; write it in international form, such as +4930123456", text)
}

// ParseMatch returns the state.Route.Match for what an operator writes. The word any
// means all international numbers, or all incoming calls.
func ParseMatch(st *state.State, text string, incoming bool) (string, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	star := ""
	if incoming && (text == "any" || strings.HasSuffix(text, "*")) {
		star = "*"
	}
	digits, isNumber := clean(strings.TrimSuffix(text, "*"))
	switch all := text == "any" || text == "*"; {
	case all && incoming:
		return "*", nil
	case all:
		return "+", nil
	case !incoming && text == state.MatchEmergency:
		return text, nil
	case !incoming && !isNumber && !isGlobal(text) && strings.ContainsAny(text, "@."):
		return "@" + strings.Trim(text, "@."), nil
	case !isNumber:
		return "", fmt.Errorf("%.40q is not a number, a prefix or a domain; write one such as +4930", text)
	}
	c := countryOf(st)
	if n, ok := c.public(digits); ok {
		digits = n.text
	} else if c.reserved(st, digits) || c.national == "" && (c.isEmergency(st, digits) || c.isHelpLine(digits)) {
		return digits + star, nil
	} else if rest, ok := c.exits.cut(digits); ok {
		digits = "+" + rest
	} else if rest, ok := strings.CutPrefix(digits, c.national); ok && digits[0] == '0' && c != noCountry {
		digits = c.code + rest
	} else if digits[0] == '0' && c == noCountry {
		return "", fmt.Errorf("%.40q cannot be read without a country; set %s, or write the international form", text, state.CountrySetting)
	}
	return digits + star, nil
}

// ParseSetting returns the value to store for a setting. It passes on those that it does not know.
func ParseSetting(st *state.State, name, value string) (string, error) {
	if value == "" {
		return "", nil
	}
	switch name {
	case state.CountrySetting:
		if value = strings.ToUpper(strings.TrimSpace(value)); countryByRegion(value) == noCountry {
			return "", fmt.Errorf("%.40q is not a country; write its two letters of ISO 3166, such as DE, GB or US", value)
		}
	case state.AreaCodeSetting:
		c := countryOf(st)
		if c == noCountry {
			return "", fmt.Errorf("an area code needs a country; set %s first", state.CountrySetting)
		}
		digits, _ := clean(value)
		if strings.HasPrefix(digits, "0") {
			digits = strings.TrimPrefix(digits, c.national)
		}
		if !isDigits(digits) || len(digits) > maxExtension {
			return "", fmt.Errorf("%.40q is not an area code; write one such as 030 or 212", value)
		}
		return digits, nil
	case state.EmergencySetting:
		numbers := strings.Fields(strings.ReplaceAll(value, ",", " "))
		if !isDigits(strings.Join(numbers, "")) {
			return "", fmt.Errorf("%.40q is not a list of numbers; write one such as 112,19222", value)
		}
		return strings.Join(numbers, ","), nil
	case CorrectionsSetting:
		return checkCorrections(st, value)
	}
	return value, nil
}

// Warnings lists what an operator should know about a dial plan that has routes.
func Warnings(st *state.State, domain string) (out []string) {
	c := countryOf(st)
	switch {
	case st.RouteCount() == 0:
		return nil
	case c == noCountry:
		return []string{"the dial plan has no country, so emergency numbers are unknown and every number is international; " +
			"run 'bellwether settings set " + state.CountrySetting + " COUNTRY'"}
	case !Emergency(st, "urn:service:sos"):
		return []string{"no trunk carries emergency calls; run 'bellwether route add emergency --trunk NAME'"}
	}
	plan := call{st: st, country: c, domain: domain}
	kept := map[string][]string{} // by holder
	for _, dialled := range plan.candidates() {
		switch s := plan.sosDialled(dialled); {
		case s.number == "":
		case s.holder != "":
			kept[s.holder] = append(kept[s.holder], dialled)
		case s.only:
			out = append(out, "calls to "+dialled+" are emergency calls over "+s.via.Target()+"; if that is an extension, give the route "+s.via.Match+" --class internal")
		case Identity(st, domain, dialled) != "":
			out = append(out, "calls to "+dialled+" go to the emergency services, not to the user with that extension; renumber the user")
		}
	}
	for _, holder := range slices.Sorted(maps.Keys(kept)) {
		out = append(out, "calls to "+strings.Join(kept[holder], ", ")+" go to "+holder+", not to the emergency services; renumber the extension, or tell the users")
	}
	return out
}

// Notes lists what an operator should know after the change of a setting.
func Notes(st *state.State, domain, setting string) []string {
	if setting != state.CountrySetting && setting != state.EmergencySetting && setting != CorrectionsSetting {
		return nil
	}
	notes := []string{"emergency numbers: " + cmp.Or(strings.Join(EmergencyNumbers(st), ", "), "none") + "; add others with the setting " + state.EmergencySetting}
	for _, warning := range Warnings(st, domain) {
		notes = append(notes, "warning: "+warning)
	}
	return notes
}
