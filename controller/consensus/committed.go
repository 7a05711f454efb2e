package consensus

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"

	"bellwether/controller/state"
)

// Raft forgets at a restart which entries are committed, and relies on a majority of the disks to
// keep them. A disk that goes back to a snapshot breaks that. So each member notes its last
// committed change, and gives up no entry up to there.

const (
	markFile      = "committed"
	markSize      = 4*8 + 4 // four numbers and their CRC-32
	markSyncEvery = time.Second
)

// mark names a committed state.
type mark struct {
	Position state.Position `cbor:"p"`
	// The newest entry of its audit log, which other members remember for longer than a position.
	AuditSeq uint64 `cbor:"s"`
	AuditAt  int64  `cbor:"a"`
}

func markOf(s *state.State) mark {
	last := s.LastAudit()
	return mark{s.Position(), last.Seq, last.At}
}

func (m mark) encode() (b []byte) {
	for _, n := range []uint64{m.Position.Index, m.Position.Trace, m.AuditSeq, uint64(m.AuditAt)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// readMark returns the zero mark if the file is missing or damaged.
func readMark(dir string) mark {
	b, err := os.ReadFile(filepath.Join(dir, markFile))
	if err != nil || len(b) != markSize || binary.BigEndian.Uint32(b[markSize-4:]) != crc32.ChecksumIEEE(b[:markSize-4]) {
		return mark{}
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	return mark{state.Position{Index: number(0), Trace: number(1)}, number(2), int64(number(3))}
}

// committed returns the latest state that this member knows as committed, and has in its own log.
func (c *Controller) committed() mark {
	if applied := c.local.applied(); applied.Index() >= c.saved.Position.Index {
		return markOf(applied)
	}
	return c.saved
}

// saveMarks writes the mark of each change at once, and syncs it within markSyncEvery.
func (c *Controller) saveMarks() {
	f, err := os.OpenFile(filepath.Join(c.cfg.DataDir, markFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		c.log.Warn("note the committed changes", "err", err)
		return
	}
	var due <-chan time.Time // nil: the file is synced
	var synced time.Time
	for {
		// A disk that fails has its own alarm, and the next change is written again.
		select {
		case <-c.local.marked:
			if m := c.local.lastChange.Load(); m.Position.Index > c.saved.Position.Index { // else the log is being replayed
				_, _ = f.WriteAt(m.encode(), 0)
				due = time.After(time.Until(synced.Add(markSyncEvery)))
			}
		case <-due:
			_ = f.Sync()
			due, synced = nil, time.Now()
		case <-c.ctx.Done():
			if err := errors.Join(f.Sync(), f.Close()); err != nil {
				c.log.Warn("note the committed changes", "err", err)
			}
			return
		}
	}
}

// contradicts reports whether this member's history has not led through a mark. It is false
// also where that cannot be told.
func (c *Controller) contradicts(m mark) bool {
	if m.Position.Index == c.saved.Position.Index {
		return m.Position != c.saved.Position
	}
	st, oldest, found := c.local.passed(m.Position)
	switch {
	case m.Position.Index == 0 || m.Position.Index > st.Index():
		return false
	case m.Position.Index >= oldest:
		return !found
	}
	entry, kept := st.AuditAt(m.AuditSeq)
	return m.AuditSeq > st.LastAudit().Seq || kept && entry.At != m.AuditAt
}
