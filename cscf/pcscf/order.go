package pcscf

import "hash/maphash"

// The 200s to overlapping REGISTERs may arrive in any order, since each waits for the
// store and may pass another I-CSCF. A late one must not undo a newer registration.

// order numbers the arrivals of a REGISTER and of its 200, from table.arrivals. It is
// zero for a binding from the store, which is older than any transaction here.
type order struct{ request, response uint64 }

// outdates reports whether a binding of order o may be newer than what a 200 says of it.
// A REGISTER that names the binding comes from the same phone, whose last one counts.
// Any other REGISTER may have reached the S-CSCF first if the two transactions overlap.
func (o order) outdates(reg order, named bool) bool {
	if named {
		return o.request > reg.request
	}
	return o.response > reg.request
}

// setOrder notes which registration changed a binding last, with mu held.
func (t *table) setOrder(id uint64, o order) {
	if k, ok := t.bindings[id]; ok {
		k.order = o
		t.bindings[id] = k
	}
}

// removals holds the order of recent de-registrations, which leave no binding to hold it.
// An id may displace another one; a late 200 then restores a binding until its expiry.
type removals [1 << 12]removal

type removal struct{ id, request uint64 }

func (r *removals) slot(id uint64) *removal { return &r[id%uint64(len(r))] }

// after reports whether a later REGISTER has removed a binding.
func (r *removals) after(id uint64, o order) bool {
	return r.slot(id).id == id && r.slot(id).request > o.request
}

func (r *removals) note(reg registration) {
	for _, id := range reg.removes {
		if !r.after(id, reg.order) {
			*r.slot(id) = removal{id, reg.order.request}
		}
	}
}

// outdate reports whether the phone de-registered after it sent reg.
func (r *removals) outdate(reg registration) bool {
	return r.after(reg.id, reg.order) || r.after(reg.wildcardID(), reg.order)
}

// wildcardID stands for "Contact: *" over one flow. The REGISTER of another phone may have
// reached the S-CSCF later.
func (reg registration) wildcardID() uint64 {
	return maphash.String(wildcardSeed, reg.aor) ^ maphash.Comparable(wildcardSeed, reg.flow.Remote)
}

var wildcardSeed = maphash.MakeSeed()
