package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/routing/home"
)

var (
	errNoUser = errors.New("the document has no public user identity")
	// errOmitted refuses a profile that would leave a stored user without any identity. Open5GS
	// sends one while it pairs the number with another IMSI.
	errOmitted = &hss.Refusal{Decision: hss.ErrAuthorizationRejected, Answer: "without the user's number; check its MSISDN there, and restart Open5GS after a change"}
)

// mergeProfile returns the command that stores User-Data. A document is one implicit
// registration set: it replaces the stored sets that it overlaps, and the others stay.
// PSIs are left out, and a number keeps its stored forms. An empty impi is taken from the document.
func (c *Client) mergeProfile(ctx context.Context, impi string, userData []byte) (*state.PutExternal, error) {
	select {
	case c.parsers <- struct{}{}:
		defer func() { <-c.parsers }()
	case <-ctx.Done():
		return nil, errBusy
	}
	st := c.cfg.Env.State()
	d, err := ifc.Parse(userData)
	if err != nil {
		return nil, err
	}
	d.PrivateID = cmp.Or(impi, d.PrivateID)
	if hour := time.Now().Unix() / 3600; len(d.Warnings) > 0 && c.warned.Swap(hour) != hour { // all users share a template
		c.cfg.Log.Warn("a profile from the HSS is accepted with warnings", "user", d.PrivateID, "warnings", d.Warnings)
	}
	d.Profiles = filterIdentities(d.Profiles, func(id ifc.Identity) bool { return id.Type == ifc.UserIdentity })
	if len(d.Profiles) == 0 {
		return nil, errNoUser
	}
	old, _ := st.Subscription(d.PrivateID)
	sub := state.Subscriber{IMPI: d.PrivateID, Realm: old.Realm}
	setOf, replaced, set := map[string]int{}, map[int]bool{}, 0
	for _, id := range old.Identities {
		setOf[id.URI], set = id.Set, max(set, id.Set+1)
	}
	for _, p := range d.Profiles {
		for _, id := range p.Identities {
			if shadowsLocalNumber(st, id.URI) {
				return nil, fmt.Errorf("the number in %s belongs to a local subscriber", id.URI)
			}
			if shadowsLocalPSI(st, id.URI, c.cfg.Domain) {
				return nil, fmt.Errorf("%s belongs to a local PSI", id.URI)
			}
			sub.Identities = append(sub.Identities, state.Identity{URI: id.URI, Barred: id.Barred})
			if n, ok := setOf[id.URI]; ok {
				replaced[n], set = true, min(set, n)
			}
		}
	}
	omitted := slices.DeleteFunc(slices.Clone(old.Identities), func(id state.Identity) bool {
		return id.Barred || !replaced[id.Set] || slices.ContainsFunc(sub.Identities, func(sent state.Identity) bool { return sent.URI == id.URI })
	})
	if len(omitted) > 0 && sub.Usable() == "" {
		return nil, errOmitted
	}
	for _, id := range omitted {
		if i := slices.IndexFunc(sub.Identities, func(sent state.Identity) bool { return !sent.Barred && home.SameMSISDN(sent.URI, id.URI) }); i >= 0 {
			sub.Identities = slices.Insert(sub.Identities, i, id)
		}
	}
	for i := range sub.Identities {
		sub.Identities[i].Set = set
	}
	if others := slices.DeleteFunc(slices.Clone(old.Identities), func(id state.Identity) bool { return replaced[id.Set] }); len(others) > 0 {
		stored, _ := hss.Subscription(st, sub.IMPI)
		sub.Identities = append(sub.Identities, others...)
		d.Profiles = append(d.Profiles, filterIdentities(stored.Profiles, func(id ifc.Identity) bool { return !replaced[setOf[id.URI]] })...)
	}
	put, err := hss.PutDocument(sub.IMPI, d)
	if err != nil {
		return nil, err
	}
	return &state.PutExternal{Subscriber: sub, XML: put.Profile.XML}, sub.Validate()
}

// shadowsLocalNumber reports whether a SIP identity would get the calls to a local tel URI.
func shadowsLocalNumber(st *state.State, impu string) bool {
	number := telURI(impu)
	impi, subscribed := st.PrivateIdentity(number)
	return subscribed && !st.External(impi)
}

// shadowsLocalPSI reports whether an identity would get the calls to a distinct or wildcarded
// PSI. A number counts both as a tel and as a SIP URI.
func shadowsLocalPSI(st *state.State, impu, domain string) bool {
	other := telURI(impu)
	if number, ok := strings.CutPrefix(impu, "tel:"); ok {
		other = "sip:" + number + "@" + domain
	}
	return hss.IsPSI(st, impu) || other != "" && hss.IsPSI(st, other)
}

// filterIdentities returns the profiles that have identities to keep, with only those.
func filterIdentities(profiles []ifc.Profile, keep func(ifc.Identity) bool) (out []ifc.Profile) {
	for _, p := range profiles {
		p.Identities = slices.DeleteFunc(slices.Clone(p.Identities), func(id ifc.Identity) bool { return !keep(id) })
		if len(p.Identities) > 0 {
			out = append(out, p)
		}
	}
	return out
}

// isStored reports whether a command would change nothing.
func isStored(st *state.State, put *state.PutExternal) bool {
	old, _ := st.Subscription(put.Subscriber.IMPI)
	profile := cmp.Or(st.Profile(old.IMPI), new(state.Profile))
	return !st.Released(old.IMPI) && old.Realm == put.Subscriber.Realm && slices.Equal(old.Identities, put.Subscriber.Identities) && profile.XML == put.XML
}
