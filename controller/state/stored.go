package state

// Transient reports whether a subscriber is removed with the registration, as an external one is
// before LastingVersion.
func (s *State) Transient(impi string) bool { return s.Schema() < LastingVersion && s.External(impi) }
