package dialplan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
)

// A help line is a free number for advice or for a crisis. Every class may call it, over any trunk
// that would carry an emergency call. In all else it is an ordinary call, and yields to an extension.

const (
	harmonised  = "116xxx" // services of social value (Commission Decision 2007/116/EC)
	frenchHelp  = "115 119 3114 3919 " + harmonised
	britishHelp = "101 111 " + harmonised
	crisis      = "988"
)

// helpLines has the help lines by region; x is any digit. It is model-compiled.
var helpLines = map[string]string{
	"AS": crisis, "AT": "141 142 147 " + harmonised, "AX": harmonised, "BE": "1712 1813 " + harmonised, "BG": harmonised,
	"BL": frenchHelp, "BR": "180 188", "CA": crisis, "CH": "143 147 " + harmonised, "CY": harmonised, "CZ": harmonised,
	"DE": "19222 " + harmonised, "DK": harmonised, "EE": harmonised, "ES": "016 017 021 024 028 " + harmonised,
	"FI": harmonised, "FR": frenchHelp, "GB": britishHelp, "GF": frenchHelp, "GG": harmonised, "GP": frenchHelp,
	"GR": harmonised, "GU": crisis, "HR": harmonised, "HU": harmonised, "IE": harmonised, "IM": harmonised,
	"IS": "1717 " + harmonised, "IT": "114 1522 " + harmonised, "JE": harmonised, "JP": "189",
	"KR": "109 111 113 117 118 125 1366", "LI": "143 147 " + harmonised, "LT": harmonised, "LU": harmonised,
	"LV": harmonised, "MF": frenchHelp, "MP": crisis, "MQ": frenchHelp, "MT": harmonised, "NL": "113 144 " + harmonised,
	"NO": harmonised, "NZ": "105 1737", "PL": harmonised, "PM": frenchHelp, "PR": crisis, "PT": harmonised,
	"RE": frenchHelp, "RO": harmonised, "RU": "121 123", "SE": harmonised, "SI": harmonised, "SK": harmonised,
	"TW": "113", "US": crisis, "VI": crisis, "YT": frenchHelp,
}

// MatchesAny reports whether a dial string is one of some numbers, in which x is any digit.
func MatchesAny(numbers []string, dialled string) bool {
	return slices.ContainsFunc(numbers, func(number string) bool {
		return len(number) == len(dialled) && strings.HasPrefix(dialled, strings.TrimRight(number, "x")) && isDigits(dialled)
	})
}

func (c *country) isHelpLine(digits string) bool {
	return MatchesAny(c.helpLines, digits) && !slices.Contains(c.takenOff, digits)
}

// helpLineIn returns the help line that digits are, also after the national prefix, or "".
func (c *country) helpLineIn(digits string) string {
	for _, number := range []string{digits, strings.TrimPrefix(digits, c.national)} {
		if c.isHelpLine(number) {
			return number
		}
	}
	return ""
}

// helpLine reads a dial string that is no emergency number, given the routes of its digits.
func (c *call) helpLine(dialled string, lists [][]*state.Route) (s sos) {
	digits := c.country.withoutCode(dialled)
	if !isDigits(digits) {
		return sos{}
	}
	s.number, s.via = c.country.helpLineIn(digits), c.firstRoute(lists, digits)
	sent := dialled
	switch r := s.via; {
	case r == nil:
	case r.Trunk != "" && c.isAccessCode(r):
		sent = r.Rewrite(digits)
		s.number = cmp.Or(s.number, c.country.helpLineIn(digits[r.Strip:]), c.country.helpLineIn(sent))
	case r.Trunk == "" || !c.leadsToProvider(r, digits):
		return sos{}
	}
	if s.number == "" || c.country.isValid(dialled) || c.country.isValid(sent) {
		return sos{}
	}
	return s
}

// toHelpLine adds the trunks of a help line, and reports whether the call is decided. Only a block
// of the very number applies.
func (c *call) toHelpLine(s sos) bool {
	c.Number, c.HelpLine, c.service = s.number, true, true
	if own := c.st.OutgoingRoutes(s.number); own != nil && own[0].Block {
		c.Status, c.Reason = 403, ReasonBlocked
		return true
	}
	c.addRoutesOf(s.number)
	c.addNational(s.via)
	c.addRoutesOf(state.MatchEmergency)
	return len(c.Steps) > 0
}

// HelpLineForms lists the help lines, also behind each prefix with which they may be dialled, for MatchesAny.
func HelpLineForms(st *state.State) []string {
	c := call{st: st, country: countryOf(st)}
	return c.behindPrefixes(c.country.helpLines)
}
