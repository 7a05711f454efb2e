package routefile

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"bellwether/controller/provisioning/sheet"
)

// maxRange is the most prefixes of one range.
const maxRange = 10_000

var (
	fraction  = regexp.MustCompile(`^\+?\d+[.,]0*$|^0[.,]\d+$`)
	thousands = regexp.MustCompile(`^\+?\d{1,3}(,\d{3})+$`)
	date      = regexp.MustCompile(`^(19|20)\d\d-[01]\d-[0-3]\d|^\d\d?[./]\d\d?[./](19|20)\d\d$`)
	// The two ends of what can only be a range.
	explicitRange = regexp.MustCompile(`^(\+?[\d ]+?) *(?:\.{2,}|…|to|- *\+) *\+?([\d ]+)$`)
)

// checkNumber refuses a prefix that a spreadsheet has taken for a quantity or a date.
func checkNumber(text string) error {
	switch {
	case isDigits(strings.TrimPrefix(text, "+")):
	case sheet.Rounded(text), fraction.MatchString(text), date.MatchString(text), strings.HasPrefix(text, "-"):
		return fmt.Errorf("a spreadsheet has turned the prefix into %.40q; format the column as text", text)
	case thousands.MatchString(text):
		return fmt.Errorf("%.40q may be one prefix or several; remove the commas, or put a space after each", text)
	}
	return nil
}

// expand calls add for each prefix of a cell: one, or a list of prefixes and ranges. national says
// that the country code is in another column. The node reads each prefix, as it does that of route add.
func expand(text string, national bool, add func(string) error) error {
	if isDigits(strings.TrimPrefix(text, "+")) {
		return add(text)
	}
	if err := checkNumber(text); err != nil {
		return err
	}
	first := ""
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(",;|\r\n", r) }) {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		from, to := ends(item)
		// In "4474, 75" the 75 may stand for 4475.
		if digits := compact(from); first == "" {
			first = from
		} else if !national && isDigits(digits) && from[0] != '+' && len(digits) < len(compact(first)) && shared(digits, compact(first)) < 2 {
			return fmt.Errorf("%.40q may be short for a prefix like %.40q; write each prefix in full, with +", from, first)
		}
		if err := count(from, to, add); err != nil {
			return err
		}
	}
	if first == "" {
		return errors.New("the row has no prefix; write one such as +4930")
	}
	return nil
}

// ends returns the ends of a range, or the item and "". A hyphen also groups the digits
// of one prefix, as in 1-212 and 49-89.
func ends(item string) (from, to string) {
	if m := explicitRange.FindStringSubmatch(item); m != nil {
		return strings.ReplaceAll(m[1], " ", ""), compact(m[2])
	}
	// No country code has four digits, so equal halves that begin alike are two prefixes.
	if left, right, ok := strings.Cut(item, "-"); ok && !strings.Contains(right, "-") {
		if a, b := compact(left), compact(right); isDigits(a+b) && len(a) == len(b) && len(a) >= 4 && shared(a, b) >= 2 {
			return strings.ReplaceAll(left, " ", ""), b
		}
	}
	return item, ""
}

// count calls add for from, and for each later prefix up to the digits to.
func count(from, to string, add func(string) error) error {
	if to == "" {
		return add(from)
	}
	digits := strings.TrimPrefix(from, "+")
	low, errLow := strconv.ParseUint(digits, 10, 63)
	high, errHigh := strconv.ParseUint(to, 10, 63)
	if errLow != nil || errHigh != nil || len(digits) != len(to) || high < low || high-low >= maxRange {
		return fmt.Errorf("%.20s to %.20s is no range; write two prefixes of equal length, the lower first, less than %d apart", from, to, maxRange)
	}
	for i := low; i <= high; i++ {
		if err := add(fmt.Sprintf("%s%0*d", from[:len(from)-len(digits)], len(digits), i)); err != nil {
			return err
		}
	}
	return nil
}

// shared is the length of the common beginning of two texts.
func shared(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// plain replaces the dashes and spaces of word processors, and drops invisible marks.
func plain(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r <= unicode.MaxASCII:
		case unicode.Is(unicode.Pd, r), r == '−':
			return '-'
		case unicode.IsSpace(r):
			return ' '
		case unicode.Is(unicode.Cf, r):
			return -1
		}
		return r
	}, text)
}

// compact drops the + and what groups digits.
var compact = strings.NewReplacer("+", "", " ", "", "-", "", "(", "", ")", "").Replace

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
