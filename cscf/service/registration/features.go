package registration

import (
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// What lies beyond these limits is ignored: a comparison costs their product.
const (
	maxFeatures = 32 // of one header value
	maxValues   = 32 // of one feature
)

// baseTags are the feature parameters that are written without a + (RFC 3840 §9).
var baseTags = []string{
	"actor", "application", "audio", "automata", "class", "control", "data", "description", "duplex", "events",
	"extensions", "isfocus", "language", "methods", "mobility", "priority", "schemes", "text", "type", "video",
}

// features holds the alternative values of each feature tag, which has lower case and no "+sip.".
type features map[string][]featureValue

// featureValue is a token, a string, or with an empty text a range of numbers.
type featureValue struct {
	text      string
	low, high float64
	negated   bool
}

func parseFeatures(params sipmsg.Params) features {
	set := features{}
	for name, list := range params.All() {
		if name = strings.ToLower(name); len(set) < maxFeatures && (name[0] == '+' || slices.Contains(baseTags, name)) {
			set[strings.TrimPrefix(name, "+sip.")] = parseValues(sipmsg.Unquote(list))
		}
	}
	return set
}

func parseValues(list string) (values []featureValue) {
	switch {
	case list == "":
		return []featureValue{{text: "true"}}
	case list[0] == '<':
		return []featureValue{{text: list}}
	}
	for text := range strings.SplitSeq(list, ",") {
		if values = append(values, parseValue(strings.TrimSpace(text))); len(values) == maxValues {
			break
		}
	}
	return values
}

func parseValue(text string) (v featureValue) {
	text, v.negated = strings.CutPrefix(text, "!")
	if low, high, ok := parseRange(text); ok {
		v.low, v.high = low, high
		return v
	}
	if plain, err := url.PathUnescape(text); err == nil { // the colons of a service's URN
		text = plain
	}
	v.text = strings.ToLower(text)
	return v
}

// parseRange reads #=N, #>=N, #<=N and #N:M.
func parseRange(text string) (low, high float64, ok bool) {
	text, ok = strings.CutPrefix(text, "#")
	number := func(s string) float64 {
		n, err := strconv.ParseFloat(s, 64)
		ok = ok && err == nil
		return n
	}
	switch from, to, _ := strings.Cut(text, ":"); {
	case !ok:
	case strings.HasPrefix(text, ">="):
		low, high = number(text[2:]), math.Inf(1)
	case strings.HasPrefix(text, "<="):
		low, high = math.Inf(-1), number(text[2:])
	case strings.HasPrefix(text, "="):
		low = number(text[1:])
		high = low
	default:
		low, high = number(from), number(to)
	}
	return low, high, ok
}

// overlaps reports whether some value satisfies both.
func (v featureValue) overlaps(w featureValue) bool {
	switch {
	case v.negated:
		return w.negated || w.overlaps(v)
	case w.negated:
		return v.text != w.text || v.low < w.low || v.high > w.high
	}
	return v.text == w.text && v.low <= w.high && w.low <= v.high
}

// match reports whether a contact contradicts none of the features, and how many of them it names.
func (f features) match(contact features) (named int, ok bool) {
	for tag, wanted := range f {
		has, listed := contact[tag]
		if !listed {
			continue
		}
		if !slices.ContainsFunc(wanted, func(v featureValue) bool { return slices.ContainsFunc(has, v.overlaps) }) {
			return 0, false
		}
		named++
	}
	return named, true
}
