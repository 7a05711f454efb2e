package registration

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// maxPredicates bounds the values of Accept-Contact, and those of Reject-Contact, that count.
const maxPredicates = 20

// predicate is one value of Accept-Contact or Reject-Contact.
type predicate struct {
	features
	require, explicit bool
}

func predicates(m *sipmsg.Message, h sipmsg.Header) (all []predicate) {
	for v := range m.Elements(h) {
		rest, ok := strings.CutPrefix(v, "*")
		params := sipmsg.Params(rest)
		if wanted := parseFeatures(params); ok && len(wanted) > 0 {
			all = append(all, predicate{wanted, params.Has("require"), params.Has("explicit")})
		}
		if len(all) == maxPredicates {
			break
		}
	}
	return all
}

// score returns the share of the features that a contact names, and whether it satisfies p.
func (p predicate) score(contact features) (float64, bool) {
	named, ok := p.match(contact)
	if !ok || p.explicit && named < len(p.features) {
		return 0, false
	}
	return float64(named) / float64(len(p.features)), true
}

// excludes reports whether p, of Accept-Contact, rules a contact out. One without features is
// immune. An instance ID says nothing about what a phone can do, so it counts only if p names one.
func (p predicate) excludes(contact features) bool {
	immune := len(contact) == 0 || len(contact) == 1 && contact["instance"] != nil && p.features["instance"] == nil
	_, ok := p.score(contact)
	return p.require && !ok && !immune
}

// Eligible returns the contacts that the Accept-Contact and Reject-Contact of a request admit
// (RFC 3841 §7.2.4). It does not change them. Method and event imply no preference.
func Eligible(m *sipmsg.Message, contacts []Contact) []Contact {
	accept, reject := predicates(m, sipmsg.AcceptContact), predicates(m, sipmsg.RejectContact)
	if reject == nil && !slices.ContainsFunc(accept, func(p predicate) bool { return p.require }) {
		return contacts
	}
	return slices.DeleteFunc(slices.Clone(contacts), func(c Contact) bool {
		has := parseFeatures(sipmsg.Params(c.Params))
		return slices.ContainsFunc(accept, func(p predicate) bool { return p.excludes(has) }) ||
			slices.ContainsFunc(reject, func(p predicate) bool { named, _ := p.match(has); return named == len(p.features) })
	})
}

// LimitForking returns the contacts, or only the best if the request says no-fork (RFC 3841 §9.1):
// by its match with Accept-Contact, then by q, then the newest. The RFC puts q and contacts
// without features first, which would give a handset's SMS to a desk phone.
func LimitForking(m *sipmsg.Message, contacts []Contact) []Contact {
	if len(contacts) < 2 || !Lists(m, sipmsg.RequestDisposition, "no-fork") {
		return contacts
	}
	accept := predicates(m, sipmsg.AcceptContact)
	rank := func(c Contact) (sum float64) {
		has := parseFeatures(sipmsg.Params(c.Params))
		for _, p := range accept {
			if score, ok := p.score(has); ok {
				sum += 1 + score
			}
		}
		return sum
	}
	return []Contact{slices.MaxFunc(contacts, func(a, b Contact) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), a.Q-b.Q, BySince(a, b))
	})}
}
