package state

import "iter"

// CxVersion is the first Version that has external subscribers and remote servers.
const CxVersion = 3

// PutExternal stores the profile that an outside HSS has sent, as a subscriber
// without secrets. It never replaces a local subscriber.
type PutExternal struct {
	Subscriber Subscriber `cbor:"s"`
	XML        string     `cbor:"x,omitempty"` // as in Profile
	// Update changes only a subscriber that is stored, and keeps its revision.
	Update bool `cbor:"u,omitempty"`
}

// RemoveExternal removes an external subscriber if it still has that revision.
type RemoveExternal struct {
	IMPI     string `cbor:"i"`
	Revision uint64 `cbor:"r"`
	// Permanent says that the subscription has ended, and so its services.
	Permanent bool `cbor:"p,omitempty"`
}

// externalRecord marks a subscriber of a snapshot as external.
type externalRecord RemoveExternal

// External reports whether a subscriber belongs to an outside HSS.
func (s *State) External(impi string) bool { return s.ExternalRevision(impi) != 0 }

// ExternalRevision returns the log index at which an external subscriber was last
// downloaded, and 0 for anybody else.
func (s *State) ExternalRevision(impi string) uint64 {
	revision, _ := valueAt(s.externals, impi)
	return revision
}

// Externals goes through the IMPIs of the external subscribers, with their revisions.
func (s *State) Externals() iter.Seq2[string, uint64] { return entriesOf(s.externals) }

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
	revision, external := c.externals.remove(impi) // lifts checkLocal
	switch {
	case !external && (subscribed || hasProfile):
		return refused(Conflict, "%s is a local subscriber", impi)
	case !external && p.Update:
		return refused(NotFound, "subscriber %s is unknown", impi)
	}
	r := c.putProfile(p.asProfile())
	if r.Err == nil && !p.Update {
		revision = c.s.index
	}
	if revision != 0 {
		c.externals.put(impi, revision)
	}
	return r
}

func (c *change) removeExternal(r *RemoveExternal) Result {
	if revision, ok := c.externals.get(r.IMPI); !ok || revision != r.Revision {
		return Result{}
	}
	if r.Permanent {
		c.s.sms.removeUser(r.IMPI)
		c.s.dial.removeNightUser(r.IMPI)
	}
	return c.removeSubscriber(r.IMPI)
}

// checkLocal refuses an operator's change that the outside HSS would overwrite.
func (c *change) checkLocal(impi string) *Error {
	if _, external := c.externals.get(impi); external {
		return refuse(Conflict, "subscriber %s belongs to the outside HSS; change it there, or give it a password or SIM keys to make it local", impi)
	}
	return nil
}

func (b *builder) external(r *externalRecord) error {
	if _, ok := b.c.subscribers.get(r.IMPI); !ok || r.Revision == 0 || b.c.s.Schema() < CxVersion {
		return invalid("%.60q cannot be an external subscriber", r.IMPI)
	}
	b.c.externals.put(r.IMPI, r.Revision)
	return nil
}
