package dialplan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
)

const (
	maxSpelling = 200 // bytes
	maxE164     = 16  // characters, with the +

	// Some countries assign numbers of almost any length, so the start of a number is often valid too.
	// These lengths, without the country code, say which of the two is likely.
	usualLength = 8
	unusualLong = 12

	maxDirectDial = 5 // digits after the hyphen of 030 55501-21
	maxAreaGroup  = 6 // digits of an area code with its national prefix
)

// spelling is a number as an operator writes it. A phone's is read by clean, which drops what it
// does not understand; here every character counts.
type spelling struct {
	text    string
	dialled string // without separators
	gaps    []gap
}

// gap is the separators between two groups of digits.
type gap struct {
	at         int // in dialled
	start, end int // in text
	list       bool
}

// spell splits a text into groups of digits, and reports whether it has nothing else.
func spell(text string) (s spelling, ok bool) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "tel:")
	if before, after, found := strings.Cut(text, "(0)"); found && strings.ContainsAny(before, "123456789") {
		text = before + " " + after
	}
	s.text = strings.TrimSuffix(text, "#")
	if len(text) > maxSpelling {
		return s, false
	}
	var dialled []byte
	end, list := 0, false // of the last digit; whether a list's separator has followed it
	for i, r := range s.text {
		switch {
		case strings.ContainsRune("0123456789+*#", r):
			last := len(dialled) - 1
			if last >= 0 && dialled[last] != '+' && (i > end || r == '+') {
				list = list || r == '+' || strings.Contains(s.text[end:i], "..")
				s.gaps = append(s.gaps, gap{at: len(dialled), start: end, end: i, list: list})
			}
			dialled = append(dialled, byte(r))
			end, list = i+1, false
		case strings.ContainsRune(",;|&…\t\r\n", r):
			list = true
		case !strings.ContainsRune("-./()[]", r) && !unicode.In(r, unicode.Zs, unicode.Pd, unicode.Cf):
			return s, false
		}
	}
	s.dialled = string(dialled)
	return s, s.dialled != "" && !strings.Contains(s.dialled, "++")
}

func (s spelling) groups() (all []string) {
	from := 0
	for _, g := range s.gaps {
		all = append(all, s.dialled[from:g.at])
		from = g.at
	}
	return append(all, s.dialled[from:])
}

// errTwo refuses a text that may be cut at a gap. one is its reading as a whole; "" if it has none.
func (s spelling) errTwo(g gap, one string) error {
	const apart = "give each by itself, or with commas in a list"
	count, parts := "two", fmt.Sprintf("%.30q and %.30q", s.text[:g.start], s.text[g.end:])
	if groups := s.groups(); len(groups) > 2 && haveOneLength(groups) {
		last := len(groups) - 1
		count, parts = "several", fmt.Sprintf(`"%s" and "%s"`, strings.Join(groups[:last], `", "`), groups[last])
	}
	if one == "" || len(one) > maxE164 || g.list {
		return fmt.Errorf("%.60q is more than one number, %s; %s", s.text, parts, apart)
	}
	return fmt.Errorf("%.60q may be %s, or the one number %s; for %s, %s; for one, write %[3]s", s.text, parts, one, count, apart)
}

func haveOneLength(groups []string) bool {
	return !slices.ContainsFunc(groups, func(group string) bool { return len(group) != len(groups[0]) })
}

// lastGroups returns the digits before and after a gap; false unless that is the last one.
func (s spelling) lastGroups(g gap) (a, b string, ok bool) {
	if g != s.gaps[len(s.gaps)-1] {
		return "", "", false
	}
	groups := s.groups()
	return strings.TrimPrefix(groups[len(groups)-2], "+"), groups[len(groups)-1], true
}

// hasTwinsAt reports whether a text is two groups of one length that begin alike, as +336 337 is.
func (s spelling) hasTwinsAt(g gap) bool {
	return len(s.gaps) == 1 && areTwins(strings.TrimPrefix(s.dialled[:g.at], "+"), s.dialled[g.at:])
}

func areTwins(a, b string) bool { return len(a) == len(b) && len(a) >= 3 && a[:2] == b[:2] }

// reader has what decides whether the parts of a spelling are numbers by themselves.
type reader struct {
	st      *state.State
	country *country
	domain  string // "": the text cannot name a user
}

func readerOf(st *state.State, domain string) reader {
	return reader{st: st, country: countryOf(st), domain: domain}
}

func (r reader) isInternal(dialled string) bool {
	return r.domain != "" && Identity(r.st, r.domain, dialled) != ""
}

func (r reader) isLocal(dialled string) bool {
	_, ok := r.country.local(r.st, dialled)
	return ok
}

// significantLength returns that of a valid public number without its country code; else 0.
func (r reader) significantLength(dialled string) int {
	n, _ := r.country.public(dialled)
	if !n.valid {
		return 0
	}
	parsed, _ := phonenumbers.Parse(n.text, "") // it has been parsed before
	return len(phonenumbers.GetNationalSignificantNumber(parsed))
}

// cut returns the first gap at which a spelling is a list, or for which splits holds.
func (s spelling) cut(splits func(gap) bool) (gap, bool) {
	i := slices.IndexFunc(s.gaps, func(g gap) bool { return g.list })
	if i < 0 {
		i = slices.IndexFunc(s.gaps, splits)
	}
	if i < 0 {
		return gap{}, false
	}
	return s.gaps[i], true
}

// splitsNumber reports whether a whole number may as well be two that meet at a gap.
func (r reader) splitsNumber(s spelling, g gap) bool {
	left, right := s.dialled[:g.at], s.dialled[g.at:]
	if !slices.ContainsFunc(s.groups(), func(group string) bool { return !r.isInternal(group) }) {
		return true
	}
	whole, public := r.country.public(s.dialled)
	if !public && !r.isInternational(s.dialled) {
		return r.splitsUnprefixed(s, g)
	}
	if second, _ := r.country.public(right); second.valid && second != whole {
		if r.country.isValid(left) || r.isInternal(left) || r.isLocal(left) {
			return true
		}
	}
	first, separator := r.significantLength(left), s.text[g.start:g.end]
	switch {
	case first == 0:
		return false
	case !whole.valid:
		return true
	case first < usualLength && first+len(right) < unusualLong:
		return false
	case separator == "-" && len(right) <= maxDirectDial:
		return false
	}
	return strings.Contains(separator, "/") || r.isInternal(right) || r.isLocal(right)
}

// splitsUnprefixed is splitsNumber for an extension, a local number, or one after an access code.
func (r reader) splitsUnprefixed(s spelling, g gap) bool {
	left, right := s.dialled[:g.at], s.dialled[g.at:]
	first := s.gaps[0]
	if code := s.dialled[:first.at]; r.st.OutgoingRoutes(code) != nil && !r.isInternal(code) && r.country.isValid(s.dialled[first.at:]) {
		rest, _ := spell(s.text[first.end:])
		_, two := rest.cut(func(g gap) bool { return r.splitsNumber(rest, g) })
		return two
	}
	switch {
	case r.isInternal(left), r.isInternal(right), r.country.isValid(left), r.country.isValid(right):
		return true
	case r.isLocal(left) && r.isLocal(right):
		return true
	}
	return haveOneLength(s.groups()) || slices.ContainsFunc(s.groups(), r.isInternal)
}

// splitsOutgoing is splitsPrefix for the match of an outgoing route, which price lists also write as ranges.
func (r reader) splitsOutgoing(s spelling, g gap) bool {
	if r.splitsPrefix(s, g) {
		return true
	}
	a, b, last := s.lastGroups(g)
	if !last {
		return false
	}
	var isRange bool
	switch separator := s.text[g.start:g.end]; {
	case !strings.ContainsFunc(separator, isDash): // +33 336 337
		isRange = areTwins(a, b)
	case len(a) == len(b): // +41-44, which is also Zurich; +49 30-40
		isArea := len(s.gaps) == 2 && !strings.ContainsFunc(s.text[:g.start], isDash)
		isRange = a < b && (a[0] == b[0] || len(a) >= 4 || isArea)
	case len(a) > len(b): // +4474-79
		isRange = len(strings.TrimPrefix(s.dialled[:g.at], "+")) >= 4 && a[len(a)-len(b):] < b
	}
	return isRange && r.significantLength(s.dialled) < usualLength
}

func isDash(r rune) bool { return unicode.Is(unicode.Pd, r) }

// splitsPrefix reports whether a prefix may as well be two that meet at a gap, or a range.
func (r reader) splitsPrefix(s spelling, g gap) bool {
	const shortest = 3 // digits of a second prefix
	left, right := s.dialled[:g.at], s.dialled[g.at:]
	isArea := func(group string) bool { return group[0] == '0' && len(group) <= maxAreaGroup }
	if !slices.ContainsFunc(s.groups(), func(group string) bool { return !isArea(group) }) && len(right) >= shortest {
		return true
	}
	if r.significantLength(s.dialled) >= usualLength {
		return r.splitsNumber(s, g)
	}
	switch digits := strings.TrimPrefix(left, "+"); {
	case !isGlobal(left) && left[0] != '0', r.significantLength(left) >= usualLength:
		return true
	case len(right) < shortest:
		return false
	case right[0] == '0':
		return !r.precedesZero(left)
	default: // +336 337
		return areTwins(digits, right)
	}
}

func (r reader) isInternational(dialled string) bool {
	return isGlobal(dialled) || r.country.exits.matches(dialled)
}

// precedesZero reports whether a text is the code of a country whose numbers may begin with 0, as Italy's do.
func (r reader) precedesZero(dialled string) bool {
	digits, _ := r.country.exits.cut(dialled)
	code, err := strconv.Atoi(strings.TrimPrefix(digits, "+"))
	if err != nil || !r.isInternational(dialled) {
		return false
	}
	c := countryByRegion(phonenumbers.GetRegionCodeForCountryCode(code))
	return c != noCountry && c.national != "0"
}
