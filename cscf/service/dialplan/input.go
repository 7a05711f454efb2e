package dialplan

import (
	"cmp"
	"fmt"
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
	case NoEmergencySetting:
		return parseExemptSites(value)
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

// Notes lists what an operator should know after the change of a setting.
func Notes(st *state.State, setting string) []string {
	if setting != state.CountrySetting && setting != state.EmergencySetting && setting != CorrectionsSetting {
		return nil
	}
	notes := []string{"emergency numbers: " + cmp.Or(strings.Join(EmergencyNumbers(st), ", "), "none") + "; add others with the setting " + state.EmergencySetting}
	return notes
}
