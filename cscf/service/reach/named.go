package reach

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// Whoever follows a REFER or a 3xx dials with its own class. So the target is checked where the
// author names it.

// Verdict is what a dial plan says of a target that a party names for another one to dial.
type Verdict int

// The verdicts. Of two, the greater one counts.
const (
	NoRoute   Verdict = iota // the ring or the cluster beside this one may have one
	NoCall                   // to a trunk: the target is internal, or its call is established
	Allowed                  // an outside number within the author's class
	Forbidden                // beyond that class, blocked, an emergency number, a feature code, or malformed
)

// clirCodes come before a number that a phone or a provider then dials (TS 22.030 §6.5.6.2).
var clirCodes = []string{withholdCode, "#31#", "*31#"}

// Judge decides a URI that an identity names. The author "" is the network, which has no class.
// joined is the other party of the author's established call that the URI replaces, or "".
func (c Call) Judge(author, uri, joined string) (v Verdict) {
	uri, _, _ = strings.Cut(uri, "?")
	u, err := sipmsg.ParseURI(uri)
	if method, _ := u.Params.Value("method"); err != nil || !slices.Contains([]string{"", "INVITE", "BYE"}, strings.ToUpper(method)) {
		return Forbidden // a phone may complete the URI, or send a REFER of its own
	}
	// Many phones dial the user part in their own domain, and take a host alone for one.
	user := cmp.Or(u.User, u.Host)
	dialled := clean(user)
	if IsCode(dialled) && unrouted(c.State, c.Domain, dialled) != "" || service.IsOutsideLogin(u) {
		return Forbidden
	}
	readings := []string{uri, uriOf(dialled, c.Domain)}
	unescaped, _ := url.PathUnescape(user) // a URI has no broken escape
	for _, code := range clirCodes {
		if number, ok := strings.CutPrefix(unescaped, code); ok {
			readings = append(readings, uriOf(clean(number), c.Domain))
		}
	}
	for _, reading := range readings {
		switch t := c.resolveURI(author, reading); {
		case joined != "" && t.number() == c.resolveURI(author, joined).number():
			v = max(v, NoCall)
		case t.Refusal == refusedEmergency, t.Decision.Status == 403 && author != "":
			return Forbidden
		case t.Kind == Outside && len(t.Decision.Steps) > 0:
			v = max(v, Allowed)
		case t.Kind == Internal && c.Usable(t):
			v = max(v, NoCall)
		}
	}
	return v
}

// JudgeRefer is Judge for the Refer-To of a request. The network's Replaces is taken for true,
// since the first proxy has checked that of a user.
func (c Call) JudgeRefer(author string, m *sipmsg.Message, joined string) Verdict {
	values := slices.Collect(m.Values(sipmsg.ReferTo))
	if len(values) == 0 {
		return NoCall
	}
	to, err := sipmsg.ParseNameAddr(values[0])
	if err != nil || len(values) > 1 {
		return Forbidden
	}
	if uri, headers, _ := strings.Cut(to.URI, "?"); author == "" && strings.Contains(strings.ToLower(headers), "replaces=") {
		joined = uriOf(dialplan.UserOf(uri), c.Domain)
	}
	return c.Judge(author, to.URI, joined)
}

// joinParam marks a URI that may be dialled only to replace a call.
const joinParam = ";replaces-only"

// GuardJoin marks the target of an admitted REFER if only its Replaces allows it. Some phones ignore
// Replaces, or try again without; see MisusesJoin.
func (c Call) GuardJoin(author string, m *sipmsg.Message) {
	value, _ := m.Value(sipmsg.ReferTo)
	to, _ := sipmsg.ParseNameAddr(value)
	if uri, headers, ok := strings.Cut(to.URI, "?"); ok && c.Judge(author, uri, "") == Forbidden {
		to.URI = uri + joinParam + "?" + headers
		m.Set(sipmsg.ReferTo, to.String())
	}
}

// MisusesJoin reports whether a request would make a new call to a target of GuardJoin.
func MisusesJoin(m *sipmsg.Message) bool {
	return strings.Contains(m.RequestURI(), joinParam) && m.ToTag() == "" && !service.ReplacesDialog(m)
}

// number is equal for the spellings of one target.
func (t Target) number() string { return cmp.Or(t.Decision.Number, clean(t.Name)) }

func clean(user string) string { return dialplan.Dialled(sipmsg.URI{User: user}) }
