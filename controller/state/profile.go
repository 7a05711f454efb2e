package state

import (
	"iter"
	"slices"
	"unicode/utf8"
)

// ProfileVersion is the first Version that has PutProfile.
const ProfileVersion = 3

// AllSubscribers names the shared profile that applies to every subscriber.
const AllSubscribers = "all"

const (
	maxProfileSize  = 512 << 10
	maxProfileBytes = 1 << 30 // of all profiles
	maxSharedSets   = 1024
	maxWildcards    = 1024
)

// Profile is a stored document with filter criteria: the User-Data of a subscriber or of
// PSIs, or a shared iFC set. The state reads only the servers of the XML; package cscf/hss reads the rest.
// A *Profile from a State is immutable, and a change stores a new pointer.
type Profile struct {
	Name      string   `cbor:"n"` // private identity; if Shared, the set's number or AllSubscribers
	Shared    bool     `cbor:"s,omitempty"`
	XML       string   `cbor:"x,omitempty"`
	PSIs      []string `cbor:"p,omitempty"` // the distinct PSIs in XML, canonical
	Wildcards []string `cbor:"w,omitempty"` // the wildcarded PSIs in XML
	Revision  uint64   `cbor:"r,omitempty"` // log index of the last change; Apply sets it
}

// PutProfile stores a profile, or removes it if its XML is empty. A profile that is not
// shared needs PSIs or a subscriber of its name. The command takes effect whole or not at all.
type PutProfile struct {
	Profile Profile `cbor:"p"`
	// IfRevision refuses with Conflict unless the stored revision is Profile.Revision (0: none).
	IfRevision bool `cbor:"c,omitempty"`
	// Subscriber, if set, is stored as by PutSubscribers.
	Subscriber *Subscriber `cbor:"s,omitempty"`
	// OnlyIdentities keeps all other fields of a subscriber that exists, such as the secrets.
	OnlyIdentities bool `cbor:"i,omitempty"`
}

// HasProfiles reports whether the cluster has any profile.
func (s *State) HasProfiles() bool { return s.profileBytes > 0 }

// Profile returns the profile of a private identity, or nil.
func (s *State) Profile(impi string) *Profile {
	p, _ := valueAt(s.profiles, impi)
	return p
}

// SharedProfile returns a shared iFC set or the profile of AllSubscribers, or nil.
func (s *State) SharedProfile(name string) *Profile {
	p, _ := valueAt(s.shared, name)
	return p
}

// Profiles goes through the shared profiles and then the others, each by name.
func (s *State) Profiles() iter.Seq[*Profile] {
	return func(yield func(*Profile) bool) {
		for _, t := range []tree[*Profile]{s.shared, s.profiles} {
			for p := range valuesOf(t) {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// IMPI returns the private identity of the subscriber with a canonical public identity.
func (s *State) IMPI(aor string) (string, bool) { return valueAt(s.identities, aor) }

func (p *Profile) hasPSIs() bool { return len(p.PSIs)+len(p.Wildcards) > 0 }

func (p *PutProfile) validate() error {
	if err := p.Profile.validate(); err != nil || p.Subscriber == nil {
		return err
	}
	if p.Profile.Shared || p.Subscriber.IMPI != p.Profile.Name {
		return invalid("profile %s is not that of subscriber %.60q", p.Profile.Name, p.Subscriber.IMPI)
	}
	for _, id := range p.Subscriber.Identities {
		if slices.Contains(p.Profile.PSIs, id.URI) {
			return invalid("%s is both a PSI and a user's identity", id.URI)
		}
	}
	return p.Subscriber.Validate()
}

func (p *Profile) validate() error {
	if err := checkText("profile name", p.Name, maxName); err != nil {
		return err
	}
	switch {
	case len(p.XML) > maxProfileSize || !utf8.ValidString(p.XML):
		return invalid("profile %s is not text of at most %d bytes", p.Name, maxProfileSize)
	case len(p.PSIs)+len(p.Wildcards) > maxIdentities:
		return invalid("profile %s has more than %d PSIs", p.Name, maxIdentities)
	case p.hasPSIs() && (p.Shared || p.XML == ""):
		return invalid("profile %s is shared or empty, and cannot have PSIs", p.Name)
	}
	for _, psi := range slices.Concat(p.PSIs, p.Wildcards) {
		if err := checkText("PSI", psi, maxUser); err != nil {
			return err
		}
	}
	return nil
}

func (c *change) profileTable(shared bool) *table[*Profile] {
	if shared {
		return &c.shared
	}
	return &c.profiles
}

func (c *change) putProfile(put *PutProfile) Result {
	if err := c.checkLocal(put.Profile.Name); err != nil && !put.Profile.Shared {
		return Result{Err: err}
	}
	if err := c.checkProfile(put); err != nil {
		return Result{Err: err}
	}
	if put.Subscriber != nil {
		sub := *put.Subscriber
		if old, ok := c.subscriber(sub.IMPI); ok && put.OnlyIdentities {
			old.Identities = sub.Identities
			sub = old
		}
		if r := c.putSubscribers(&PutSubscribers{Subscribers: []Subscriber{sub}}); r.Err != nil {
			return r
		}
	}
	p := put.Profile
	p.PSIs, p.Wildcards, p.Revision = slices.Clone(p.PSIs), slices.Clone(p.Wildcards), c.s.index
	c.storeProfile(&p)
	return Result{N: 1}
}

func (c *change) checkProfile(put *PutProfile) *Error {
	p := &put.Profile
	old, exists := c.profileTable(p.Shared).get(p.Name)
	if !exists {
		old = new(Profile)
	}
	_, subscribed := c.subscribers.get(p.Name)
	switch {
	case put.IfRevision && old.Revision != p.Revision:
		return refuse(Conflict, "profile %s was changed meanwhile; try again", p.Name)
	case p.XML == "":
		return nil
	case !p.Shared && !p.hasPSIs() && !subscribed && put.Subscriber == nil:
		return refuse(NotFound, "subscriber %s is unknown", p.Name)
	case p.Shared && !exists && c.shared.n >= maxSharedSets:
		return refuse(Limit, "the cluster has reached its limit of %d shared iFC sets", maxSharedSets)
	case c.wildcards.n-len(old.Wildcards)+len(p.Wildcards) > maxWildcards:
		return refuse(Limit, "the cluster has reached its limit of %d wildcarded PSIs", maxWildcards)
	case c.s.profileBytes-len(old.XML)+len(p.XML) > maxProfileBytes:
		return refuse(Limit, "the cluster has reached its limit of %d MiB of profiles; move criteria to shared sets", maxProfileBytes>>20)
	}
	return c.checkPSIs(p)
}

// storeProfile replaces or removes a profile together with its PSIs.
func (c *change) storeProfile(p *Profile) {
	profiles := c.profileTable(p.Shared)
	if old, ok := profiles.remove(p.Name); ok {
		c.s.profileBytes -= len(old.XML)
		c.removePSIs(old)
		c.countServers(old, -1)
	}
	if p.XML != "" {
		c.s.profileBytes += len(p.XML)
		profiles.put(p.Name, p)
		c.addPSIs(p)
		c.countServers(p, 1)
	}
}

func (b *builder) profile(p *Profile) error {
	if err := p.validate(); err != nil {
		return err
	}
	if b.c.s.Schema() < ProfileVersion {
		return invalid("snapshot version %d cannot have profile %s", b.c.s.Schema(), p.Name)
	}
	if err := b.c.checkProfile(&PutProfile{Profile: *p}); err != nil {
		return err
	}
	b.c.storeProfile(p)
	return nil
}
