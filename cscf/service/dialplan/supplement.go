package dialplan

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"

	"bellwether/controller/state"
)

const (
	france  = "112 15 17 18 114 191 196 197"
	britain = "112 999 18000"
)

// supplement has, by region, the numbers of rescue services that libphonenumber lacks.
// Where the library has none, the first is the general one.
var supplement = map[string]string{
	"AF": "112 020112", "AM": "112 911", "AR": "103 106", "AT": "128 140", "BA": "112", "BL": france, "BR": "185 191 199",
	"BY": "104", "CH": "145 911 1414", "CI": "185", "CM": "118 119", "DZ": "1548", "EC": "115",
	"ES": "061 062 080 091 092 1006", "FR": france, "GA": "177", "GB": britain, "GF": france, "GG": britain, "GH": "112",
	"GM": "911", "GN": "117 18 122 1717 442020", "GP": france, "GQ": "114 112 113 115", "GR": "108", "GT": "122", "HN": "911",
	"HR": "195", "HT": "115 116", "IM": britain, "IO": "112", "IQ": "130 911", "IT": "1530", "JE": britain, "JP": "118",
	"KG": "112", "KR": "122", "KZ": "104", "LA": "1190 1191 1195", "LI": "145 1414", "LS": "121 122 123", "LY": "1515",
	"MA": "150 190", "MF": france, "MM": "191 192", "MQ": france, "MR": "117 118", "NC": "112", "NG": "112", "NZ": "112 911",
	"PA": "103 104", "PE": "106 110", "PF": "112", "PG": "112", "PL": "984 985 986 991 992", "PM": france, "PT": "911",
	"RE": france, "RS": "192 193 194", "RU": "04 104", "SA": "998", "SB": "911 988", "SD": "333", "SN": "15",
	"ST": "221222 222222", "SX": "911 912", "SZ": "911 933", "TA": "999", "TK": "111", "TL": "110", "TM": "001 002 003",
	"TT": "811", "UA": "104", "UY": "104 105 106", "UZ": "101 102 103 104 112", "VU": "111 113", "YT": france,
}

// generalNumbers has the regions whose general number the library does not tell. It lists what
// handsets recognise. Where no number serves all, that of the police stands in. It is model-compiled.
var generalNumbers = map[string]string{
	"AM": "112", "BL": "112", "GF": "112", "GP": "112", "KG": "112", "MF": "112", "NC": "112", "OM": "9999", "PF": "112", "PM": "112", "UZ": "112",

	// 112 is not known to work from every fixed line.
	"AE": "999", "BQ": "911", "BR": "190", "BW": "999", "CO": "123", "CR": "911", "CW": "911", "DZ": "17", "EC": "911", "ER": "113",
	"HK": "999", "ID": "110", "IL": "100", "IR": "110", "JO": "911", "KP": "119", "LK": "119", "LS": "123", "MY": "999", "NP": "100",
	"PH": "911", "PK": "15", "RS": "192", "SA": "999", "TW": "110", "VE": "911", "ZA": "10111", "ZM": "999", "ZW": "999",

	// 112 is the number of the ambulance or the fire brigade.
	"AO": "113", "BI": "117", "BJ": "117", "BT": "113", "NR": "110",
}

// aliases has the numbers of the supplement that only mobile networks know, and what a trunk gets for them.
var aliases = map[string]map[string]string{
	"CH": {"911": "112"}, "GM": {"911": "117"}, "NZ": {"112": "111", "911": "111"}, "PT": {"911": "112"},
}

// sentAs returns what a trunk gets for an emergency number. An alias that the operator has named is sent as it is.
func (c *country) sentAs(st *state.State, number string) string {
	if number == "112" && c.emergency.matches(number) && !slices.Contains(c.services[:], number) {
		return c.sos
	}
	if slices.Contains(listed(st), number) || slices.Contains(c.services[:], number) {
		return number
	}
	return cmp.Or(aliases[c.region][number], number)
}

// emergencyNumbers lists the library's numbers and the supplement.
func (c *country) emergencyNumbers() (all []string) {
	if c.emergency.re != nil {
		re, _ := syntax.Parse(c.emergency.re.String(), syntax.Perl) // it has been compiled
		all = slices.DeleteFunc(expand(re.Simplify()), func(s string) bool { return !isDigits(s) || !c.emergency.matches(s) })
	}
	return append(all, c.supplement...)
}

// expand lists what a pattern without unbounded repeats matches.
func expand(re *syntax.Regexp) (all []string) {
	switch re.Op {
	case syntax.OpLiteral:
		return []string{string(re.Rune)}
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(re.Rune, 2) {
			for r := bounds[0]; r <= bounds[1]; r++ {
				all = append(all, string(r))
			}
		}
	case syntax.OpQuest:
		return append(expand(re.Sub[0]), "")
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			all = append(all, expand(sub)...)
		}
	default: // a sequence, or an anchor
		all = []string{""}
		for _, sub := range re.Sub {
			var longer []string
			for _, tail := range expand(sub) {
				for _, head := range all {
					longer = append(longer, head+tail)
				}
			}
			all = longer
		}
	}
	return all
}

// sorted orders numbers by length and digits, and drops repeats.
func sorted(numbers []string) []string {
	slices.SortFunc(numbers, func(a, b string) int {
		if len(a) != len(b) {
			return len(a) - len(b)
		}
		return strings.Compare(a, b)
	})
	return slices.Compact(numbers)
}
