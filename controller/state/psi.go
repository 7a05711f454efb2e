package state

import (
	"regexp"
	"slices"
	"strings"
)

// wildcard is a wildcarded PSI, PREFIX!EXPRESSION!SUFFIX (TS 23.003 §13.5).
type wildcard struct {
	profile        *Profile
	prefix, suffix string
	expression     *regexp.Regexp // nil: matches nothing
}

// newWildcard refuses nothing, so that the result of a command does not depend on the
// version of package regexp. The proposer checks the syntax.
func newWildcard(psi string, p *Profile) wildcard {
	first, last := strings.Index(psi, "!"), strings.LastIndex(psi, "!")
	if first == last {
		return wildcard{profile: p}
	}
	expression, _ := regexp.Compile("^(?:" + psi[first+1:last] + ")$")
	return wildcard{p, psi[:first], psi[last+1:], expression}
}

func (w wildcard) matches(aor string) bool {
	rest, begins := strings.CutPrefix(aor, w.prefix)
	rest, ends := strings.CutSuffix(rest, w.suffix)
	return begins && ends && w.expression != nil && w.expression.MatchString(rest)
}

// PSI returns the profile that lists a distinct or wildcarded PSI as written, or nil.
func (s *State) PSI(psi string) *Profile {
	if p, ok := valueAt(s.psis, psi); ok {
		return p
	}
	w, _ := valueAt(s.wildcards, psi)
	return w.profile
}

// MatchPSI returns the PSI that covers a canonical identity, and its profile or nil. A
// subscriber's identity is no PSI. A distinct PSI comes before the wildcards, and among
// these the longest fixed prefix wins, then the first by name.
func (s *State) MatchPSI(aor string) (psi string, p *Profile) {
	if p, ok := valueAt(s.psis, aor); ok {
		return aor, p
	}
	if s.wildcards.n == 0 || len(aor) > maxUser || s.subscribed(aor) {
		return "", nil
	}
	return s.matchWildcard(aor)
}

func (s *State) matchWildcard(aor string) (psi string, p *Profile) {
	longest := -1
	for name, w := range entriesOf(s.wildcards) {
		if len(w.prefix) > longest && w.matches(aor) {
			psi, p, longest = name, w.profile, len(w.prefix)
		}
	}
	return psi, p
}

// subscribed also finds a subscriber's global number in a SIP URI, as the I-CSCF does.
func (s *State) subscribed(aor string) bool {
	_, ok := valueAt(s.identities, aor)
	if end := strings.IndexAny(aor, ";@"); !ok && end > 0 && strings.HasPrefix(aor, "sip:+") {
		_, ok = valueAt(s.identities, "tel:"+aor[len(sipScheme):end])
	}
	return ok
}

func (c *change) checkPSIs(p *Profile) *Error {
	for _, psi := range slices.Concat(p.PSIs, p.Wildcards) {
		owner, _ := c.psis.get(psi)
		if w, ok := c.wildcards.get(psi); ok {
			owner = w.profile
		}
		if owner != nil && owner.Name != p.Name {
			return refuse(Conflict, "PSI %s belongs to the private identity %s", psi, owner.Name)
		}
	}
	for _, psi := range p.PSIs {
		if impi, ok := c.identities.get(psi); ok {
			return refuse(Conflict, "%s cannot be a PSI: it belongs to subscriber %s", psi, impi)
		}
	}
	return nil
}

func (c *change) addPSIs(p *Profile) {
	for _, psi := range p.PSIs {
		c.psis.put(psi, p)
	}
	for _, psi := range p.Wildcards {
		c.wildcards.put(psi, newWildcard(psi, p))
	}
}

func (c *change) removePSIs(p *Profile) {
	for _, psi := range p.PSIs {
		c.psis.remove(psi)
	}
	for _, psi := range p.Wildcards {
		c.wildcards.remove(psi)
	}
}
