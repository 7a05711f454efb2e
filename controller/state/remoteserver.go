package state

import (
	"iter"
	"unicode/utf8"
)

// RemoteServer is the S-CSCF of another core that serves one of our subscribers, with
// what it was last sent. The record outlasts the subscriber until that S-CSCF knows.
//
// As a command it stores the record, or removes it if Name is empty. With a Revision it
// does so only if the stored record has that revision.
type RemoteServer struct {
	IMPI  string `cbor:"i"`
	Name  string `cbor:"n,omitempty"` // Server-Name
	Host  string `cbor:"h,omitempty"` // Origin-Host
	Realm string `cbor:"r,omitempty"` // Origin-Realm
	Peer  string `cbor:"p,omitempty"` // Host, or the relay that leads there

	Since      uint64 `cbor:"s,omitempty"` // of the subscriber
	Identities string `cbor:"u,omitempty"` // separated by spaces
	UserData   uint64 `cbor:"d,omitempty"` // a hash of the profile
	Revision   uint64 `cbor:"v,omitempty"` // log index of the last change
}

// RemoteServer returns the S-CSCF of another core that serves a subscriber.
func (s *State) RemoteServer(impi string) (RemoteServer, bool) {
	if r, ok := valueAt(s.remoteServers, impi); ok {
		return *r, true
	}
	return RemoteServer{}, false
}

// RemoteServers goes through all records by IMPI.
func (s *State) RemoteServers() iter.Seq[RemoteServer] {
	return func(yield func(RemoteServer) bool) {
		for r := range valuesOf(s.remoteServers) {
			if !yield(*r) {
				return
			}
		}
	}
}

// SameSubscriptions is SameSubscribers, and the same for all profiles.
func (s *State) SameSubscriptions(other *State) bool {
	return s.SameSubscribers(other) && s.profiles.root == other.profiles.root && s.shared.root == other.shared.root
}

// SameSubscription reports that a subscriber is in both states, unchanged and with the
// same profiles. It may be false although that is so.
func (s *State) SameSubscription(other *State, impi string) bool {
	a, ok := valueAt(s.subscribers, impi)
	b, _ := valueAt(other.subscribers, impi)
	return ok && a == b && s.Profile(impi) == other.Profile(impi) && s.shared.root == other.shared.root
}

func (r *RemoteServer) validate() error {
	if err := checkText("IMPI", r.IMPI, maxName); err != nil || r.Name == "" {
		return err
	}
	for _, name := range []string{r.Name, r.Host, r.Realm, r.Peer} {
		if err := checkText("name of an S-CSCF", name, maxName); err != nil {
			return err
		}
	}
	if len(r.Identities) > maxIdentities*(maxUser+1) || !utf8.ValidString(r.Identities) {
		return invalid("the identities of %s are too long or not text", r.IMPI)
	}
	return nil
}

func (c *change) putRemoteServer(r RemoteServer) Result {
	old, exists := c.remoteServers.get(r.IMPI)
	switch {
	case r.Revision != 0 && (!exists || old.Revision != r.Revision):
		return Result{}
	case r.Name == "":
		c.remoteServers.remove(r.IMPI)
	case !exists && c.remoteServers.n >= maxStored:
		return refused(Limit, "other cores cannot serve more than %d subscribers", maxStored)
	default:
		r.Revision = c.s.index
		c.remoteServers.put(r.IMPI, &r)
	}
	return Result{N: 1}
}

func (b *builder) remoteServer(r *RemoteServer) error {
	if r.Name == "" || b.c.s.Schema() < CxVersion {
		return invalid("%.60q cannot have a remote server", r.IMPI)
	}
	b.c.remoteServers.put(r.IMPI, r)
	return r.validate()
}
