package state

// ShortNameVersion is the first Version that has Subscriber.ShortHA1, and the
// first that has RaiseSchema.
const ShortNameVersion = 3

// RaiseSchema records that every controller knows version To. Like any command
// of that version, it enters the log only if they all do.
type RaiseSchema struct {
	To int `cbor:"t"`
}

func (r *RaiseSchema) validate() error {
	if r.To < 1 || r.To > Version {
		return refuse(Unsupported, "schema %d is not supported, only up to %d", r.To, Version)
	}
	return nil
}

// Schema returns the cluster's schema: the latest version among the commands that
// were applied, and at least MinVersion. Every controller knows it, the state holds
// nothing of a later version, and snapshots carry it. It never decreases.
func (s *State) Schema() int { return max(MinVersion, s.schema) }

func (s *State) raiseSchema(to int) {
	if to > s.Schema() {
		s.schema = to
	}
}
