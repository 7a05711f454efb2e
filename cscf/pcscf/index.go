package pcscf

import (
	"iter"
	"slices"

	"bellwether/cscf/sipmsg"
)

// index leads from a key to bindings, mostly to one.
type index[K comparable] struct {
	one  map[K]uint64
	more map[K][]uint64 // the others
}

func newIndex[K comparable](room int) index[K] {
	return index[K]{one: make(map[K]uint64, room), more: make(map[K][]uint64)}
}

// of goes through the bindings of a key. They may be taken out meanwhile.
func (x *index[K]) of(k K) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		id, ok := x.one[k]
		if !ok {
			return
		}
		more := slices.Clone(x.more[k])
		if !yield(id) {
			return
		}
		for _, id := range more {
			if !yield(id) {
				return
			}
		}
	}
}

func (x *index[K]) add(k K, id uint64) {
	if _, ok := x.one[k]; ok {
		x.more[k] = append(x.more[k], id)
		return
	}
	x.one[k] = id
}

func (x *index[K]) remove(k K, id uint64) {
	more := x.more[k]
	switch first, ok := x.one[k]; {
	case !ok:
		return
	case first != id:
		more = without(more, id)
	case len(more) == 0:
		delete(x.one, k)
	default:
		x.one[k], more = more[0], more[1:]
	}
	if delete(x.more, k); len(more) > 0 {
		x.more[k] = more
	}
}

func without(ids []uint64, id uint64) []uint64 {
	if i := slices.Index(ids, id); i >= 0 {
		return slices.Delete(ids, i, i+1)
	}
	return ids
}

// address finds the candidates for a flow. UDP has nothing else; a connection
// is compared in full.
type address struct {
	host      [16]byte
	port      uint16
	transport sipmsg.Transport
}

func addressOf(f sipmsg.Flow) address {
	return address{f.Remote.Addr().As16(), f.Remote.Port(), f.Transport}
}
