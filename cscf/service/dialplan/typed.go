package dialplan

// This file is the one reader of the numbers that operators type, in commands, imports and the
// configuration file. It refuses a text that has two readings, and names both. Where the error is a
// vet.Doubt, the result is the value to store if vet.Rule lets it pass.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service/vet"
)

// minWithArea is the length from which digits are rather a number with its area code than a local one.
const minWithArea = 9

// ParseNumber returns the +E.164 form of a public number, such as a caller id.
func ParseNumber(st *state.State, text string) (string, error) {
	r := readerOf(st, "")
	s, ok := spell(text)
	if !ok {
		return "", r.errNotPublic(text, "")
	}
	n, public := r.country.public(s.dialled)
	if g, two := s.cut(func(g gap) bool { return r.splitsNumber(s, g) }); two {
		return "", s.errTwo(g, n.text)
	}
	switch {
	case public:
		return n.text, nil
	case isGlobal(s.dialled) && isDigits(s.dialled[1:]):
		return s.dialled, CheckPublic(st, s.dialled)
	}
	return "", r.errNotPublic(text, s.dialled)
}

// ParseMSISDN returns the +E.164 form of a number that begins with its country code, with or without the +.
// A private network may use any digits, so it need not be a public number. An error continues a
// sentence about the number, and repeats the text only if that may be two.
func ParseMSISDN(text string) (string, error) {
	if !strings.Contains(text, "+") {
		text = "+" + strings.TrimPrefix(strings.TrimSpace(text), "tel:")
	}
	s, ok := spell(text)
	number := s.dialled
	if !ok || !isGlobal(number) || strings.ContainsAny(number, "*#") || len(number) == 1 {
		return "", errNoMSISDN
	}
	if number[1] == '0' {
		return "", errors.New("has a national or international prefix 0; write country code and number, such as +4930123456")
	}
	if g, two := s.cut(func(g gap) bool { return splitsMSISDN(s, g) }); two {
		return "", fmt.Errorf("is unclear: %w", s.errTwo(g, number))
	}
	if len(number) > maxE164 {
		return "", errNoMSISDN
	}
	return number, nil
}

var errNoMSISDN = errors.New("is no telephone number; write up to 15 digits, such as +4930123456")

// splitsMSISDN is splitsNumber without a state. It asks the numbering plans only where a whole number
// may precede the gap, since a file has up to 200,000 numbers.
func splitsMSISDN(s spelling, g gap) bool {
	const shortest = len("+49") + usualLength
	if s.hasTwinsAt(g) {
		return true
	}
	if g.at < shortest {
		return false
	}
	return readerOf(state.New(), "").splitsNumber(s, g)
}

// IsTypedNumber reports whether a text has only digits, + and separators. Which numbers those are depends on a state.
func IsTypedNumber(text string) bool {
	s, ok := spell(text)
	return ok && !strings.ContainsAny(s.dialled, "*#")
}

// CheckSingle refuses as a user's name several numbers with semicolons, of which a URI keeps only the first.
func CheckSingle(text string) error {
	if !strings.Contains(text, ";") {
		return nil
	}
	s, ok := spell(text)
	if g, list := s.cut(func(gap) bool { return false }); ok && list {
		return s.errTwo(g, "")
	}
	return nil
}

// CheckPublic doubts a number in its stored form, unless it is a possible one of its country.
func CheckPublic(st *state.State, number string) error {
	r := readerOf(st, "")
	if !isGlobal(number) {
		return vet.Doubtf(number, "%v", r.errNotPublic(number, number))
	}
	if _, ok := r.country.public(number); !ok {
		return vet.Doubtf(number, "%s has a wrong country code or length; write one whole number, such as +4930123456", number)
	}
	return nil
}

func (r reader) errNotPublic(text, dialled string) error {
	if meant := r.completions(dialled); len(meant) > 0 {
		return fmt.Errorf("%.40q is not a whole public number; write %s", text, strings.Join(meant, " or "))
	}
	return fmt.Errorf("%.40q is not a telephone number; write it in international form, such as +4930123456", text)
}

// completions returns the public numbers that digits are if they lack the +, the national prefix or the area code.
func (r reader) completions(dialled string) []string {
	if !isDigits(dialled) {
		return nil
	}
	all := r.withLostPrefix(dialled)
	if slices.Equal(all, []string{"+" + dialled}) {
		return all
	}
	if n, ok := r.country.local(r.st, dialled); ok && !slices.Contains(all, n.text) {
		all = append(all, n.text)
	}
	return all
}

// withLostPrefix returns the valid numbers of which a spreadsheet makes some digits, by dropping a + or a 0.
func (r reader) withLostPrefix(dialled string) (all []string) {
	area, hasArea := r.st.Setting(state.AreaCodeSetting)
	ownArea := hasArea && strings.HasPrefix(dialled, area) && len(dialled) >= usualLength
	if len(dialled) < minWithArea && !ownArea {
		return nil
	}
	global, _ := r.country.public("+" + dialled)
	if global.valid && !global.abroad {
		return []string{global.text}
	}
	if national, _ := r.country.public("0" + dialled); national.valid {
		all = append(all, national.text)
	}
	if global.valid {
		all = append(all, global.text)
	}
	return all
}

// ParseTarget returns the stored form of where calls are sent: a public number in international form,
// other digits without their separators, and a name as it is. It does not check that the target exists.
func ParseTarget(st *state.State, domain, text string) (string, error) {
	r := readerOf(st, domain)
	s, ok := spell(text)
	if !ok {
		return strings.TrimSpace(text), nil
	}
	target, completed := r.target(s.dialled)
	if g, two := s.cut(func(g gap) bool { return r.splitsNumber(s, g) }); two {
		if !r.isInternal(target) && CheckPublic(st, target) != nil && st.MatchRoutes(nil, false, target) == nil {
			target = ""
		}
		return "", s.errTwo(g, target)
	}
	if others := r.withLostPrefix(s.dialled); completed && len(others) > 0 {
		return s.dialled, vet.Doubtf(s.dialled, "%s may be %s, of which a spreadsheet drops the first 0 or +, or the local number %s; write one of these",
			s.dialled, strings.Join(others, " or "), target)
	}
	return target, nil
}

// CheckTarget doubts what ParseTarget refuses, for a target that is stored as it is written.
func CheckTarget(st *state.State, domain, text string) error {
	if _, err := ParseTarget(st, domain, strings.TrimSuffix(text, "@"+domain)); err != nil {
		return vet.Doubtf(text, "%v", err)
	}
	return nil
}

// target reads digits as a call would. completed says that they have got the area code.
func (r reader) target(dialled string) (target string, completed bool) {
	if r.isInternal(dialled) {
		return dialled, false
	}
	if n, ok := r.country.public(dialled); ok {
		return n.text, false
	}
	if d := Outgoing(r.st, r.domain, "", "sip:"+dialled+"@"+r.domain, ""); isDigits(dialled) && isGlobal(d.Number) {
		return d.Number, true
	}
	return dialled, false
}

// Ungrouped returns a text without the separators of a number, or else as it is. It is for finding
// what is stored, and its result is never stored.
func Ungrouped(text string) string {
	s, ok := spell(text)
	if _, list := s.cut(func(gap) bool { return false }); !ok || list {
		return strings.TrimSpace(text)
	}
	return s.dialled
}

// ParseMatch returns the state.Route.Match for what an operator writes. The word any
// means all international numbers, or all incoming calls. CheckRoute has the doubts about the result.
func ParseMatch(st *state.State, text string, incoming bool) (string, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	star := ""
	if incoming && (text == "any" || strings.HasSuffix(text, "*")) {
		star = "*"
	}
	s, isNumber := spell(strings.TrimSuffix(text, "*"))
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
	r := readerOf(st, "")
	match, err := r.match(s)
	if err != nil {
		return "", err
	}
	splits := r.splitsPrefix
	if !incoming {
		splits = r.splitsOutgoing
	} else if star == "" && isGlobal(match) {
		splits = r.splitsNumber
	}
	if g, two := s.cut(func(g gap) bool { return splits(s, g) }); two {
		return "", s.errTwo(g, match+star)
	}
	return match + star, nil
}

// match returns a number or a prefix in international form, if it is a public one.
func (r reader) match(s spelling) (string, error) {
	c, digits := r.country, s.dialled
	if n, ok := c.public(digits); ok {
		return n.text, nil
	}
	if c.reserved(r.st, digits) || c.national == "" && (c.isEmergency(r.st, digits) || c.isHelpLine(digits)) {
		return digits, nil
	}
	if rest, ok := c.exits.cut(digits); ok {
		return "+" + rest, nil
	}
	if digits[0] != '0' {
		return digits, nil
	}
	if c == noCountry {
		return "", fmt.Errorf("%.40q cannot be read without a country; set %s, or write the international form", s.text, state.CountrySetting)
	}
	if rest, ok := strings.CutPrefix(digits, c.national); ok {
		return c.code + rest, nil
	}
	return digits, nil
}

// CheckRoute doubts the match of a route that is probably meant as a public number or prefix, and is none.
func CheckRoute(st *state.State, route *state.Route) error {
	digits := strings.TrimSuffix(route.Match, "*")
	switch {
	case isGlobal(digits) && route.Incoming && route.Exact():
		return CheckPublic(st, route.Match)
	case !isDigits(digits) || countryOf(st) == noCountry:
		return nil
	case route.Incoming:
		return readerOf(st, "").checkIncoming(route, digits)
	case route.Block:
		return checkBlock(st, digits)
	}
	return nil
}

// checkIncoming allows the digits that a trunk may really send: an extension, or the name of its account.
func (r reader) checkIncoming(route *state.Route, digits string) error {
	isAccount := func(t *state.Trunk) bool { return t.User == digits }
	if len(digits) <= maxExtension || route.From != "" || slices.ContainsFunc(r.st.Trunks(), isAccount) {
		return nil
	}
	meant := r.completions(digits)
	if len(meant) == 0 {
		meant = []string{"it in international form"}
	}
	return vet.Doubtf(route.Match, "%s matches only a call for just these digits, and none for a public number; write %s, or name the trunk that sends them with --from-trunk",
		route.Match, strings.Join(meant, " or "))
}

// checkBlock doubts a blocked prefix that begins as the country's public numbers do, since it blocks none of them.
func checkBlock(st *state.State, match string) error {
	const shortest = 3 // digits after the code
	c, digits := countryOf(st), strings.TrimSuffix(match, "*")
	for _, code := range []string{strings.TrimPrefix(c.code, "+"), c.national} {
		rest, ok := strings.CutPrefix(digits, code)
		if ok && code != "" && len(rest) >= shortest && rest[0] != '0' && !c.short.matches(digits) {
			return vet.Doubtf(match, "%s blocks only internal numbers that begin so, and no public one; write %s", match, c.code+match[len(code):])
		}
	}
	return nil
}

// CheckCaller doubts a blocked caller, or a prefix of callers, that is neither a user nor an extension, and lacks its +.
func CheckCaller(st *state.State, domain, match string) error {
	r, digits := readerOf(st, domain), strings.TrimSuffix(match, "*")
	if r.isInternal(match) {
		return nil
	}
	if err := checkBlock(st, match); err != nil {
		return err
	}
	if !isDigits(digits) || len(digits) <= maxExtension || r.country == noCountry {
		return nil
	}
	meant := r.withLostPrefix(digits)
	if len(meant) > 0 {
		return vet.Doubtf(match, "%s may be %s, of which a spreadsheet drops the first 0 or +, or a local number without its area code; write the whole number",
			match, strings.Join(meant, " or "))
	}
	if st.OutgoingRoutes(digits) != nil { // the extensions of a PBX
		return nil
	}
	return vet.Doubtf(match, "%s blocks no public number; write it with its area code, or in international form", match)
}

// parseAreaCode returns an area code without the national prefix.
func parseAreaCode(st *state.State, text string) (string, error) {
	r := readerOf(st, "")
	c := r.country
	if c == noCountry {
		return "", fmt.Errorf("an area code needs a country; set %s first", state.CountrySetting)
	}
	s, ok := spell(text)
	if ok && (r.isInternational(s.dialled) || len(s.gaps) > 0 && s.groups()[0] == c.code[1:]) {
		return "", fmt.Errorf("%.40q begins with a country code; write the area code alone, such as 030 or 212", text)
	}
	digits := s.dialled
	if g, two := s.cut(func(g gap) bool { return g.at > 2 && len(digits)-g.at > 2 }); ok && two {
		return "", fmt.Errorf("%.40q is more than one area code; write that of the phones' own area, such as %s", text, s.text[:g.start])
	}
	if strings.HasPrefix(digits, "0") {
		digits = strings.TrimPrefix(digits, c.national)
	}
	if !ok || !isDigits(digits) || len(digits) > maxExtension {
		return "", fmt.Errorf("%.40q is not an area code; write one such as 030 or 212", text)
	}
	return digits, nil
}

// CheckAreaCode doubts a stored area code that has kept a part of an international prefix.
func CheckAreaCode(st *state.State, area string) error {
	if c := countryOf(st); c.national == "0" && strings.HasPrefix(area, "0") || c.exits.matches(area) {
		return vet.Doubtf(area, "the area code %s has the rest of a country code; write the area code alone, such as 030", area)
	}
	return nil
}

// ParseEmergencyNumbers reads a list. Spaces separate numbers without doubt only if one of them is known as such.
func ParseEmergencyNumbers(st *state.State, text string) (all []string, doubt error) {
	c := countryOf(st)
	isKnown := func(number string) bool { return c.isEmergency(st, number) || number == "112" || number == "911" }
	for item := range strings.SplitSeq(text, ",") {
		numbers := strings.Fields(item)
		if slices.ContainsFunc(numbers, func(number string) bool { return !isDigits(number) }) {
			return nil, fmt.Errorf("%.40q is not a list of numbers; write one such as 112,19222", text)
		}
		if s, ok := spell(item); ok && len(s.gaps) > 0 && !slices.ContainsFunc(numbers, isKnown) {
			doubt = s.errTwo(s.gaps[0], s.dialled)
		}
		all = append(all, numbers...)
	}
	if doubt != nil {
		return all, vet.Doubtf(strings.Join(all, ","), "%v", doubt)
	}
	return all, nil
}

// parseEmergencySetting returns a list with commas.
func parseEmergencySetting(st *state.State, text string) (string, error) {
	all, err := ParseEmergencyNumbers(st, text)
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%.40q has no number; write a list such as 112,19222", text)
	}
	return strings.Join(all, ","), err
}
