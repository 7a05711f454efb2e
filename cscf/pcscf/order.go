package pcscf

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
