package hss

import (
	"encoding/xml"
	"errors"
	"fmt"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/hss/ifc"
)

// Document returns a stored profile in parsed form; an empty one for nil. The caller may set
// the fields of the document and of its profiles, but not the elements of a profile's slices.
func Document(p *state.Profile) *ifc.Document {
	if p == nil {
		return &ifc.Document{Profiles: make([]ifc.Profile, 1)}
	}
	d := *documents.get(p)
	d.Profiles = slices.Clone(d.Profiles)
	return &d
}

// Subscription returns the Document of a private identity, with the subscriber's current
// identities and barring. It refers to shared sets by number.
func Subscription(st *state.State, impi string) (*ifc.Document, bool) {
	stored, d := Document(st.Profile(impi)), Document(st.Profile(impi))
	d.PrivateID, d.Profiles = impi, nil
	var origins []int // of d.Profiles in stored.Profiles; the default identity stays the first
	add := func(origin int, id ifc.Identity) {
		i := slices.Index(origins, origin)
		if i < 0 {
			i, origins, d.Profiles = len(origins), append(origins, origin), append(d.Profiles, stored.Profiles[origin])
			d.Profiles[i].Identities = nil
		}
		d.Profiles[i].Identities = append(d.Profiles[i].Identities, id)
	}
	sub, _ := st.Subscription(impi)
	for _, current := range sub.Identities {
		origin, id := stored.Find(current.URI)
		id.Barred = current.Barred
		add(origin, id)
	}
	for origin, p := range stored.Profiles {
		for _, id := range p.Identities {
			if id.Type != ifc.UserIdentity {
				add(origin, id)
			}
		}
	}
	return d, len(d.Profiles) > 0
}

// UserData returns the User-Data of a subscriber, or of the PSIs under a private identity,
// for Cx. Shared criteria are written out, because another core does not know our sets.
func UserData(st *state.State, impi string) ([]byte, bool) {
	d, ok := Subscription(st, impi)
	if !ok {
		return nil, false
	}
	for i := range d.Profiles {
		p := &d.Profiles[i]
		unbarred := max(0, slices.IndexFunc(p.Identities, func(id ifc.Identity) bool { return !id.Barred }))
		p.Criteria, p.SharedSets = Criteria(st, p.Identities[unbarred].URI), nil
	}
	return append([]byte(xml.Header), d.XML()...), true
}

// PutUserData returns the PutProfile command that stores an IMSSubscription document.
//
// The document's user identities replace the subscriber's. A known identity keeps its implicit
// registration set, and a new one joins set 0. The subscriber keeps its secrets; an unknown
// one is created without any. A document with only PSIs changes no subscriber.
func PutUserData(st *state.State, userData []byte) (state.Command, error) {
	d, err := ifc.Parse(userData)
	if err != nil {
		return state.Command{}, err
	}
	if d.PrivateID == "" {
		return state.Command{}, errors.New("the root of User-Data must be <IMSSubscription>")
	}
	put, err := PutDocument(d.PrivateID, d)
	if err != nil {
		return state.Command{}, err
	}
	old, _ := st.Subscription(d.PrivateID)
	sub := state.Subscriber{IMPI: d.PrivateID}
	for _, p := range d.Profiles {
		for _, id := range p.Identities {
			if id.Type == ifc.UserIdentity {
				known, _ := profile(old).Identity(id.URI)
				sub.Identities = append(sub.Identities, state.Identity{URI: id.URI, Set: known.Set, Barred: id.Barred})
			}
		}
	}
	if len(sub.Identities) > 0 {
		put.Subscriber, put.OnlyIdentities = &sub, true
	} else if old.IMPI != "" {
		return state.Command{}, fmt.Errorf("%s is a subscriber, but the document has only PSIs; choose another <PrivateID>", old.IMPI)
	}
	cmd := state.Command{PutProfile: put}
	return cmd, cmd.Validate()
}

// PutDocument returns the operation that stores a document under a name, and changes no
// subscriber. A document without a PrivateID is shared. An empty one removes the profile.
func PutDocument(name string, d *ifc.Document) (*state.PutProfile, error) {
	stored := state.Profile{Name: name, Shared: d.PrivateID == ""}
	if len(d.Profiles) == 0 || d.Empty() {
		return &state.PutProfile{Profile: stored}, nil
	}
	text := d.XML()
	if _, err := ifc.Parse(text); err != nil { // an edit may have exceeded a limit
		if e, ok := errors.AsType[*ifc.Error](err); ok {
			e.Line = 0
		}
		return nil, err
	}
	stored.XML = string(text)
	for _, p := range d.Profiles {
		for _, id := range p.Identities {
			switch id.Type {
			case ifc.DistinctPSI:
				stored.PSIs = append(stored.PSIs, id.URI)
			case ifc.WildcardedPSI:
				stored.Wildcards = append(stored.Wildcards, id.URI)
			case ifc.UserIdentity:
			}
		}
	}
	return &state.PutProfile{Profile: stored}, nil
}
