package scscf

import "iter"

// halves holds a value for each half of a session that the group serves. A zero value
// means that the half is not here. In CBOR it is a map by the names of the halves.
type halves[T comparable] struct {
	Orig T `cbor:"orig,omitempty"`
	Term T `cbor:"term,omitempty"`
}

// of returns the place of Originating or Terminating.
func (h *halves[T]) of(half string) *T {
	if half == Originating {
		return &h.Orig
	}
	return &h.Term
}

func (h halves[T]) empty() bool { return h == halves[T]{} }

// all yields the halves that were here when it was called.
func (h halves[T]) all() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		var none T
		if (h.Orig == none || yield(Originating, h.Orig)) && h.Term != none {
			yield(Terminating, h.Term)
		}
	}
}
