package state

import "iter"

// CxVersion is the first Version that has external subscribers and remote servers.
const CxVersion = 3

// LastingVersion is the first Version in which an external subscriber outlasts the registration.
// It has PutExternal.Take, RemoveExternal.Keep, ReplaceExternal and Subscriber.Former.
const LastingVersion = 5

// external is what the state knows of an external subscriber beside the profile.
type external struct {
	revision uint64 // see ExternalRevision
	released bool   // the HSS no longer names this cluster as the S-CSCF
}

// PutExternal stores the profile that an outside HSS has sent, as a subscriber
// without secrets. It never replaces a local subscriber.
type PutExternal struct {
	Subscriber Subscriber `cbor:"s"`
	XML        string     `cbor:"x,omitempty"` // as in Profile
	// Update changes only a subscriber that is stored, and keeps its revision.
	Update bool `cbor:"u,omitempty"`
	// Take moves the identities that other external subscribers have, in place of a refusal.
	Take bool `cbor:"t,omitempty"`
}

// RemoveExternal removes an external subscriber if it still has that revision.
type RemoveExternal struct {
	IMPI     string `cbor:"i"`
	Revision uint64 `cbor:"r"`
	// Permanent says that the subscription has ended, and so its services.
	Permanent bool `cbor:"p,omitempty"`
	// Keep says that only the assignment at the HSS has ended: the subscriber stays, as Released.
	Keep bool `cbor:"k,omitempty"`
}

// externalRecord marks a subscriber of a snapshot as external.
type externalRecord RemoveExternal

// External reports whether a subscriber belongs to an outside HSS.
func (s *State) External(impi string) bool { return s.ExternalRevision(impi) != 0 }

// ExternalRevision returns the log index at which an external subscriber was last
// downloaded, and 0 for anybody else.
func (s *State) ExternalRevision(impi string) uint64 {
	e, _ := valueAt(s.externals, impi)
	return e.revision
}

// Released reports whether an external subscriber is not registered, and the HSS knows that. The
// HSS then sends no changes, so the profile may be out of date.
func (s *State) Released(impi string) bool {
	e, _ := valueAt(s.externals, impi)
	if !e.released {
		return false
	}
	_, assigned := s.Assignment(SCSCF, impi)
	return !assigned
}

// Externals goes through the external subscribers whose S-CSCF at the HSS is this cluster, by
// IMPI and with their revisions.
func (s *State) Externals() iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		for impi, e := range entriesOf(s.externals) {
			if !e.released && !yield(impi, e.revision) {
				return
			}
		}
	}
}

// DiameterGroup returns the group whose worker process connects to Diameter peers: the
// oldest I-CSCF group that is served. It is the zero Group if there is none.
func (s *State) DiameterGroup() Group {
	for g := range s.Groups() {
		if g.Kind == ICSCF && g.Serving != "" {
			return g
		}
	}
	return Group{}
}

func (s *Subscriber) hasSecrets() bool { return len(s.HA1)+len(s.ShortHA1) > 0 || s.AKA != nil }

func (p *PutExternal) asProfile() *PutProfile {
	return &PutProfile{Profile: Profile{Name: p.Subscriber.IMPI, XML: p.XML}, Subscriber: &p.Subscriber}
}

func (p *PutExternal) validate() error {
	if p.Subscriber.hasSecrets() {
		return invalid("an external subscriber cannot have secrets")
	}
	return p.asProfile().validate()
}

func (c *change) putExternal(p *PutExternal) Result {
	impi := p.Subscriber.IMPI
	_, subscribed := c.subscribers.get(impi)
	_, hasProfile := c.profiles.get(impi)
	e, stored := c.externals.remove(impi) // lifts checkLocal
	switch {
	case !stored && (subscribed || hasProfile):
		return refused(Conflict, "%s is a local subscriber", impi)
	case !stored && p.Update:
		return refused(NotFound, "subscriber %s is unknown", impi)
	}
	var losers []Subscriber
	if p.Take {
		losers = c.dropHolders(p.Subscriber)
	}
	r := c.putProfile(p.asProfile())
	for _, loser := range losers {
		c.keepRest(loser)
	}
	if r.Err == nil && !p.Update {
		e = external{revision: c.s.index}
	}
	if e.revision != 0 {
		c.externals.put(impi, e)
	}
	return r
}

func (c *change) removeExternal(r *RemoveExternal) Result {
	switch e, ok := c.externals.get(r.IMPI); {
	case !ok || e.revision != r.Revision:
		return Result{}
	case r.Permanent && c.s.Schema() >= LastingVersion:
		return c.endExternal(r.IMPI)
	case r.Permanent:
		c.s.sms.removeUser(r.IMPI)
		c.s.dial.removeNightUser(r.IMPI)
	case r.Keep:
		c.externals.put(r.IMPI, external{revision: e.revision, released: true})
		return Result{N: 1}
	}
	return c.removeSubscriber(r.IMPI)
}

// endExternal removes an external subscriber with all that is the user's.
func (c *change) endExternal(impi string) Result {
	sub, _ := c.subscriber(impi)
	c.s.dial.removeUser(impi, sub.Identities)
	c.s.sms.removeUser(impi)
	return c.removeSubscriber(impi)
}

// checkLocal refuses an operator's change that the outside HSS would overwrite.
func (c *change) checkLocal(impi string) *Error {
	if _, external := c.externals.get(impi); external {
		return refuse(Conflict, "subscriber %s belongs to the outside HSS; change it there, or give it a password or SIM keys to make it local", impi)
	}
	return nil
}

func (b *builder) external(r *externalRecord) error {
	if _, ok := b.c.subscribers.get(r.IMPI); !ok || r.Revision == 0 || b.c.s.Schema() < CxVersion || r.Keep && b.c.s.Schema() < LastingVersion {
		return invalid("%.60q cannot be an external subscriber", r.IMPI)
	}
	b.c.externals.put(r.IMPI, external{revision: r.Revision, released: r.Keep})
	return nil
}
