package ha

// While its journal has overflowed, a process serves and stands by from memory. Whether its
// groups move is for the cluster to decide.

// CheckSpace is that of the journal.
func (r *Replicated) CheckSpace() { r.j.CheckSpace() }

// WatchDisk is that of the journal.
func (r *Replicated) WatchDisk() DiskState { return r.j.WatchDisk() }

// advance notes that the journal has acknowledged everything up to seq.
func (r *Replicated) advance(seq uint64) {
	r.journaled = seq
	if !r.j.Stats().Overflowed {
		r.durable = seq
	}
}
