package ha

import (
	"errors"
	"path/filepath"
	"slices"
	"time"

	"bellwether/ha/pair"
)

// A journal that has lost its tail, as by a power cut, trails: it lacks writes that were
// acknowledged on the standby's word. If the process that gave that word still runs, the
// standby has to take over, or a resynchronisation would delete the only copy. Otherwise the
// journal is the better copy, since it has every synced write.

// ErrAwaitingStandby is the error of Ready until it is known which copy is the better one, and
// what this one lacks has arrived. A second of silence ends it.
var ErrAwaitingStandby = errors.New("waiting to hear the standby after a restart")

// standbyTimeout is the silence after which a trailing journal serves.
const standbyTimeout = time.Second

// markRotation creates the temporary file of the next segment before the current one is
// sealed. Without that file, a power cut in between would look like Close.
func (j *Journal) markRotation(next uint64) error {
	f, err := j.writerFS().Create(filepath.Join(j.in, fileName(segmentFile, next)+tempSuffix))
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), j.writerFS().SyncDir(j.in))
}

// closed reports whether the last process closed the journal.
func (rec *recovered) closed() bool {
	return rec.sealed && !slices.Contains(rec.remove, fileName(segmentFile, rec.report.LastSeq+1)+tempSuffix)
}

// newSender makes this store the authority on a group.
func (r *Replicated) newSender(now time.Time, m, before *member) {
	r.beginTimeline(now, m, before)
	m.send = pair.NewSender(r.clock.Now(now), m.Epoch, m.Peer != "", m.Synced, random)
	if m.Synced {
		m.send.Held(m.Process)
	}
	m.trails, r.served[m.Group] = false, true
}

// resolveTrailing serves a trailing group whose standby has restarted or is silent.
func (r *Replicated) resolveTrailing(now time.Time, m *member) {
	p := r.peers[m.Peer]
	restarted := p.instance != 0 && p.instance != m.Process
	if restarted || min(now.Sub(m.begun), now.Sub(p.heard)) >= standbyTimeout {
		r.newSender(now, m, nil)
	}
}
