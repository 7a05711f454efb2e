package dialplan

import (
	"net/url"
	"strings"
	"unicode"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
)

const (
	maxExtension = 6  // digits
	minLocal     = 5  // digits of a number that gets the area code
	minService   = 3  // digits of a number after an access code
	maxNumber    = 32 // characters, without separators
)

// Tariff is the kind of a number, by ascending risk of cost.
type Tariff int

// The tariffs.
const (
	Extension Tariff = iota // or a name
	National
	International
	Personal // a follow-me number, whose owner chooses the price
	Unknown  // not in its country's numbering plan; it may hide a carrier prefix or a service code
	PremiumRate
)

func (t Tariff) String() string {
	return [...]string{"extension", "national", "international", "personal", "unknown", "premium-rate"}[t]
}

func (t Tariff) class() string { return state.Classes[min(int(t), len(state.Classes)-1)] }

// number is a called party.
type number struct {
	text   string // +E.164, or other digits, or a name
	tariff Tariff
	abroad bool
	valid  bool // a public number in an assigned range
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

func isGlobal(s string) bool { return strings.HasPrefix(s, "+") }

// clean returns a user part without escapes, parameters and visual separators, and false
// if the user part is not a dial string.
func clean(user string) (string, bool) {
	user, _, _ = strings.Cut(user, ";")
	user, err := url.PathUnescape(user)
	if err != nil {
		return "", false
	}
	if before, after, ok := strings.Cut(user, "(0)"); ok && strings.ContainsAny(before, "123456789") {
		user = before + after
	}
	user = strings.Map(func(r rune) rune {
		if strings.ContainsRune(" -.()/[]", r) || r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Pd, unicode.Cf) {
			return -1
		}
		return r
	}, user)
	if user == "" || len(user) > maxNumber || strings.Trim(strings.TrimPrefix(user, "+"), "0123456789*#") != "" {
		return "", false
	}
	return user, true
}

// public reads a dial string in international or national form.
func (c *country) public(dialled string) (number, bool) {
	if rest, ok := c.exits.cut(dialled); ok {
		dialled = "+" + rest
	}
	global := isGlobal(dialled)
	if !isDigits(strings.TrimPrefix(dialled, "+")) || strings.HasPrefix(dialled, "+0") || !global && len(dialled) < minLocal {
		return number{}, false
	}
	n, err := phonenumbers.Parse(dialled, c.region)
	if err != nil || phonenumbers.IsPossibleNumberWithReason(n) != phonenumbers.IS_POSSIBLE && !phonenumbers.IsValidNumberForRegion(n, c.region) {
		return number{}, false
	}
	prefixed := global || c.national != "" && strings.HasPrefix(dialled, c.national)
	if !prefixed && !c.needsNoPrefix(n, dialled) {
		return number{}, false
	}
	return c.classify(n), true
}

// isValid reports whether a dial string is a public number in an assigned range.
func (c *country) isValid(dialled string) bool {
	n, _ := c.public(dialled)
	return n.valid
}

// needsNoPrefix reports whether the country writes n as it was dialled.
func (c *country) needsNoPrefix(n *phonenumbers.PhoneNumber, dialled string) bool {
	return phonenumbers.IsValidNumber(n) && nationalDigits(n) == dialled
}

func (c *country) classify(n *phonenumbers.PhoneNumber) number {
	const freephone = 800
	text, code := phonenumbers.Format(n, phonenumbers.E164), int(n.GetCountryCode())
	kind := phonenumbers.GetNumberType(n)
	valid := kind != phonenumbers.UNKNOWN
	ownCode := c != noCountry && strings.HasPrefix(text, c.code)
	// Countries can share a code: +1 876 is Jamaica.
	out := number{text: text, tariff: National, valid: valid, abroad: !ownCode || valid && !phonenumbers.IsValidNumberForRegion(n, c.region)}
	switch region := phonenumbers.GetRegionCodeForCountryCode(code); {
	case kind == phonenumbers.PREMIUM_RATE,
		region == phonenumbers.REGION_CODE_FOR_NON_GEO_ENTITY && code != freephone,
		// Exchanges ignore digits after a complete number.
		!valid && countryByRegion(region).premium.matches(phonenumbers.GetNationalSignificantNumber(n)):
		out.tariff = PremiumRate
	case !valid:
		out.tariff = Unknown
	case kind == phonenumbers.PERSONAL_NUMBER:
		out.tariff = Personal
	case out.abroad:
		out.tariff = International
	}
	return out
}

// local reads a dial string as a number of the cluster's own area.
func (c *country) local(st *state.State, dialled string) (number, bool) {
	area, ok := st.Setting(state.AreaCodeSetting)
	if !ok || c == noCountry || len(dialled) < minLocal || dialled[0] == '0' {
		return number{}, false
	}
	n, ok := c.public(c.code + area + dialled)
	return n, ok && n.tariff != Unknown
}

// private classifies a dial string that is not a public number.
func (c *country) private(dialled string) number {
	if !isDigits(dialled) || len(dialled) > maxExtension || c.costly(dialled) {
		return number{text: dialled, tariff: Unknown}
	}
	return number{text: dialled}
}

// costly reports whether a short number has a premium rate. The library does not give the
// rates of all directory enquiries, which begin with 118 in Europe.
func (c *country) costly(short string) bool {
	if c.isHelpLine(short) {
		return false
	}
	return c.costlyCode.matches(short) || strings.HasPrefix(short, "118") && c.short.matches(short) && !c.free.matches(short)
}

// read classifies any user part.
func (c *country) read(user string) number {
	dialled, ok := clean(user)
	if !ok {
		// A gateway may drop the letters of a name, or dial them as on a keypad.
		if user == "" || !unicode.IsLetter(rune(user[0])) || len(phonenumbers.NormalizeDigitsOnly(user)) > maxExtension {
			return number{text: user, tariff: Unknown}
		}
		return number{text: user}
	}
	if n, ok := c.public(dialled); ok {
		return n
	}
	return c.private(dialled)
}

// rewrite applies a route's strip and prepend, and classifies the result again, so that
// an access code hides no expensive number.
func (c *country) rewrite(r *state.Route, called number) number {
	text := r.Rewrite(called.text)
	if text == called.text || isGlobal(called.text) && !isGlobal(text) { // the same number, in the trunk's own notation
		called.text = text
		return called
	}
	sent := c.read(text)
	if isGlobal(called.text) {
		sent.tariff = max(sent.tariff, called.tariff)
	} else if !c.emergency.matches(text) { // after an access code, a few digits can be a local call
		sent.tariff = max(sent.tariff, National)
	}
	return sent
}
