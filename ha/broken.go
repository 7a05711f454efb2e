package ha

import "time"

// maxWithheld bounds who waits in a group whose journal failed.
const maxWithheld = 4096

// withholdFor is how long after the journal failed who waits is told nothing,
// where a standby in sync is about to take the group over.
const withholdFor = 3 * time.Second

// fail takes note that the journal failed.
func (r *Replicated) fail(err error) {
	if r.broken == nil {
		r.failed, r.broken = time.Now(), err
		time.AfterFunc(withholdFor, r.giveUp)
	}
}

// withhold reports whether durable is told nothing for now, though the journal
// failed: with a standby in sync that takes the group over, nothing that this
// process does any more is to be seen.
func (r *Replicated) withhold(m *member, durable func(error)) bool {
	if r.broken == nil || !r.withholds(m) || len(m.withheld) >= maxWithheld {
		return false
	}
	if durable != nil {
		m.withheld = append(m.withheld, durable)
	}
	return true
}

func (r *Replicated) withholds(m *member) bool {
	return m.Synced && m.send != nil && !r.closed && time.Since(r.failed) < withholdFor
}

// confess answers everybody who waits in vain for a journal that failed.
func (r *Replicated) confess() {
	for _, m := range r.members {
		if r.broken != nil && m.send != nil && !r.withholds(m) {
			r.answer(m, r.broken)
		}
	}
}

func (r *Replicated) giveUp() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confess()
}
