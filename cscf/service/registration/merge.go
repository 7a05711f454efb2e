package registration

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Merge applies the contacts of a REGISTER for one implicit registration set to
// those of a user (RFC 3261 §10.3 steps 6 and 7) and returns the result; old does
// not change. from holds the set, Call-ID, CSeq and Path of the REGISTER, and all
// stands for Contact: *.
//
// The order of list makes no difference: each entry is compared with old, so no
// entry removes what another one adds. Beyond MaxContacts, the contacts that were
// refreshed least recently are removed. A retransmitted REGISTER changes nothing,
// and one with a lower CSeq is refused.
func (c Rules) Merge(old []Contact, list []Wish, all bool, from Contact, now time.Time) ([]Contact, *Refusal) {
	var added []Contact
	for _, w := range additions(list) {
		if w.Lifetime < c.Min {
			minimum := strconv.Itoa(int(c.Min / time.Second))
			return nil, Refuse(423, "", "the phone asks to register for %d s, and sip.min_expires is %s", w.Lifetime/time.Second, minimum).
				With(sipmsg.MinExpires, minimum)
		}
		a := w.Contact
		a.Set, a.CallID, a.CSeq, a.Path = from.Set, from.CallID, from.CSeq, from.Path
		a.Expires, a.Since = now.Add(min(w.Lifetime, c.Max)), now
		added = append(added, a)
	}
	if len(added) > c.MaxContacts {
		return nil, Refuse(403, "Too Many Contacts", "the REGISTER adds %d contacts, and a subscriber may have %d", len(added), c.MaxContacts)
	}

	var next []Contact
	retransmitted := false
	for _, a := range old {
		switch {
		case !now.Before(a.Expires):
		case a.Set != from.Set || !all && !slices.ContainsFunc(list, func(w Wish) bool { return w.replaces(&a) }):
			next = append(next, a)
		case a.CallID == from.CallID && from.CSeq < a.CSeq:
			return nil, Refuse(500, "REGISTER Out of Order", "the REGISTER has CSeq %d, and an earlier one with the same Call-ID had %d", from.CSeq, a.CSeq)
		case a.CallID == from.CallID && from.CSeq == a.CSeq:
			retransmitted = true
		}
	}
	if retransmitted {
		return old, nil
	}
	if len(next)+len(added) > c.MaxContacts && len(added) > 0 {
		next = c.evict(next, added)
	}
	return append(next, added...), nil
}

// evict makes room in old for the added contacts. Emergency and normal contacts count separately.
func (c Rules) evict(old, added []Contact) (kept []Contact) {
	count := map[bool]int{}
	for _, a := range slices.Concat(old, added) {
		count[Emergency(a)]++
	}
	slices.SortStableFunc(old, func(a, b Contact) int { return cmp.Or(evictionRank(a)-evictionRank(b), BySince(a, b)) })
	for _, a := range old {
		if count[Emergency(a)] > c.MaxContacts {
			count[Emergency(a)]--
		} else {
			kept = append(kept, a)
		}
	}
	return kept
}

// evictionRank puts WebSocket contacts first. Each reload of a page leaves one behind,
// which must not displace a desk phone.
func evictionRank(c Contact) int {
	u, _ := sipmsg.ParseURI(c.URI)
	name, _ := u.Params.Value("transport")
	if t, _ := sipmsg.ParseTransport(name); t.WebSocket() {
		return 0
	}
	return 1
}

// BySince orders contacts by their last refresh.
func BySince(a, b Contact) int { return a.Since.Compare(b.Since) }

// replaces reports whether w refreshes or removes a stored contact. A removal
// names its contact by URI, unless both are flows (RFC 5626 §6): a phone that has
// moved removes its old address with the instance ID that the new one has too.
func (w *Wish) replaces(a *Contact) bool {
	if w.Lifetime == 0 && (!w.Outbound || !a.Outbound) {
		return SameURI(a.URI, w.URI)
	}
	return a.same(&w.Contact) || w.supersedes(a)
}

// supersedes reports whether a is an earlier contact of the SIM that adds w, which is in one handset
// at a time (TS 24.229 §5.4.1.2.2). Emergency contacts and the handset's other flows stay. Beside
// phones with a password, a handset is known by its IMEI (RFC 7255).
func (w *Wish) supersedes(a *Contact) bool {
	switch {
	case !w.SIM, w.Lifetime == 0, Emergency(*a), Emergency(w.Contact):
		return false
	case w.Outbound && a.Outbound && w.Instance() == a.Instance():
		return false
	}
	return !w.Password || strings.Contains(strings.ToLower(a.Instance()), "urn:gsma:imei:")
}

// additions returns the entries that add or refresh a contact. Of entries with
// equal URIs it keeps the one with the longest lifetime.
func additions(list []Wish) []Wish {
	var out []Wish
	for _, w := range list {
		if w.Lifetime == 0 {
			continue
		}
		switch i := slices.IndexFunc(out, func(o Wish) bool { return SameURI(o.URI, w.URI) }); {
		case i < 0:
			out = append(out, w)
		case cmp.Or(cmp.Compare(w.Lifetime, out[i].Lifetime), cmp.Compare(w.Params, out[i].Params), cmp.Compare(w.URI, out[i].URI)) > 0:
			out[i] = w
		}
	}
	return out
}
