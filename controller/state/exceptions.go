package state

import "slices"

// ExceptionsVersion is the first Version that has Caller.Exceptions.
const ExceptionsVersion = 6

// Exceptions is a set of a Caller's restrictions that an operator has loosened or removed. An import
// does not impose them again, since its file may be older than that decision.
type Exceptions uint8

// The restrictions of a Caller.
const (
	ExceptClass Exceptions = 1 << iota
	ExceptMaxCalls
	ExceptMaxMinutes
	ExceptNetworks
	ExceptEmergencyNumber
)

// Has reports whether the set has a restriction.
func (e Exceptions) Has(restriction Exceptions) bool { return e&restriction != 0 }

// WithExceptions returns the next record of a caller with its Exceptions. A restriction joins them
// when its own value is loosened or removed, and leaves them when it is changed in another way.
func (s *State) WithExceptions(next Caller) Caller {
	if s.Schema() < ExceptionsVersion {
		return next
	}
	old := s.Caller(next.IMPI)
	note := func(restriction Exceptions, changed, loosened bool) {
		switch {
		case changed && loosened:
			next.Exceptions |= restriction
		case changed:
			next.Exceptions &^= restriction
		}
	}
	higherClass := next.Class == "" || slices.Index(Classes, next.Class) > slices.Index(Classes, old.Class)
	note(ExceptClass, next.Class != old.Class, old.Class != "" && higherClass)
	note(ExceptMaxCalls, next.MaxCalls != old.MaxCalls, raisesLimit(old.MaxCalls, next.MaxCalls))
	note(ExceptMaxMinutes, next.MaxMinutes != old.MaxMinutes, raisesLimit(old.MaxMinutes, next.MaxMinutes))
	note(ExceptNetworks, next.Networks != old.Networks, !old.Networks.covers(next.Networks))
	note(ExceptEmergencyNumber, next.EmergencyNumber != old.EmergencyNumber, next.EmergencyNumber == "")
	return next
}

// raisesLimit reports whether a caller's own limit is raised or removed.
func raisesLimit(old, next int) bool { return old > 0 && (next <= 0 || next > old) }
