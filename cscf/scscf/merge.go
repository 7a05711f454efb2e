package scscf

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"bellwether/cscf/sipmsg"
)

// merge applies the contacts of a REGISTER for one implicit registration set to
// those of a user (RFC 3261 §10.3 steps 6 and 7) and returns the result; old does
// not change. from holds the set, Call-ID, CSeq and Path of the REGISTER, and all
// stands for Contact: *.
//
// The order of list makes no difference: each entry is compared with old, so no
// entry removes what another one adds. Beyond MaxContacts, the contacts that were
// refreshed least recently are removed. A retransmitted REGISTER changes nothing,
// and one with a lower CSeq is refused.
func (c *CSCF) merge(old []contact, list []wish, all bool, from contact, now time.Time) ([]contact, *refusal) {
	granted := c.intervals()
	var added []contact
	for _, w := range additions(list) {
		if w.lifetime < granted.Min {
			minimum := strconv.Itoa(int(granted.Min / time.Second))
			return nil, refuse(423, "", "the phone asks to register for %d s, and sip.min_expires is %s", w.lifetime/time.Second, minimum).
				with(sipmsg.MinExpires, minimum)
		}
		a := w.contact
		a.Set, a.CallID, a.CSeq, a.Path = from.Set, from.CallID, from.CSeq, from.Path
		a.Expires, a.Since = now.Add(min(w.lifetime, granted.Max)), now
		added = append(added, a)
	}
	if len(added) > c.cfg.MaxContacts {
		return nil, refuse(403, "Too Many Contacts", "the REGISTER adds %d contacts, and a subscriber may have %d", len(added), c.cfg.MaxContacts)
	}

	var next []contact
	retransmitted := false
	for _, a := range old {
		switch {
		case !now.Before(a.Expires):
		case a.Set != from.Set || !all && !slices.ContainsFunc(list, func(w wish) bool { return w.replaces(&a) }):
			next = append(next, a)
		case a.CallID == from.CallID && from.CSeq < a.CSeq:
			return nil, refuse(500, "REGISTER Out of Order", "the REGISTER has CSeq %d, and an earlier one with the same Call-ID had %d", from.CSeq, a.CSeq)
		case a.CallID == from.CallID && from.CSeq == a.CSeq:
			retransmitted = true
		}
	}
	if retransmitted {
		return old, nil
	}
	if excess := len(next) + len(added) - c.cfg.MaxContacts; excess > 0 && len(added) > 0 {
		slices.SortStableFunc(next, bySince)
		next = next[excess:]
	}
	return append(next, added...), nil
}

// bySince orders contacts by their last refresh.
func bySince(a, b contact) int { return a.Since.Compare(b.Since) }

// replaces reports whether w refreshes or removes a stored contact. A removal
// names its contact by URI, unless both are flows (RFC 5626 §6): a phone that has
// moved removes its old address with the instance ID that the new one has too.
func (w *wish) replaces(a *contact) bool {
	if w.lifetime == 0 && (!w.Outbound || !a.Outbound) {
		return a.sameURI(&w.contact)
	}
	return a.same(&w.contact)
}

// additions returns the entries that add or refresh a contact. Of entries with
// equal URIs it keeps the one with the longest lifetime.
func additions(list []wish) []wish {
	var out []wish
	for _, w := range list {
		if w.lifetime == 0 {
			continue
		}
		switch i := slices.IndexFunc(out, func(o wish) bool { return o.sameURI(&w.contact) }); {
		case i < 0:
			out = append(out, w)
		case cmp.Or(cmp.Compare(w.lifetime, out[i].lifetime), cmp.Compare(w.Params, out[i].Params), cmp.Compare(w.URI, out[i].URI)) > 0:
			out[i] = w
		}
	}
	return out
}
