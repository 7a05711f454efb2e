package ha

// NoteLoss records that acknowledged writes are lost, for a cause that only the owner knows.
func (r *Replicated) NoteLoss(cause string) {
	now := r.j.o.now()
	r.j.updateLoss(func(l *Loss) { *l = Loss{At: now, Served: now, Cause: cause} })
}

// Recovery is that of the journal.
func (r *Replicated) Recovery() Recovery { return r.j.Recovery() }
