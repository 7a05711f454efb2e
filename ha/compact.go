package ha

import (
	"bufio"
	"errors"
	"fmt"
	"path/filepath"
)

// syncEvery bounds what a snapshot leaves for the kernel to write at once,
// since the journal's own syncs have to wait for that.
const syncEvery = 4 << 20

// shrunkBy is how many bytes of records, beyond half of all, are deleted before a snapshot that
// has them is replaced. Each start would load them.
const shrunkBy = 4 << 20

var errStopped = errors.New("the journal is closing")

// compaction is the content of the store after the record seq.
type compaction struct {
	seq   uint64
	view  view
	bytes int64  // more than its snapshot takes
	in    string // directory of the journal
	to    string // directory to which the journal moves with it; "": none
}

// compacted is how a compaction ended.
type compacted struct {
	before int64 // bytes of the segments that it replaces
	err    error
}

// due reports whether, with so many bytes more, a compaction is to begin.
func (j *Journal) due(more int64) bool {
	size := j.log.bytes + more
	return !j.busy && size >= j.retryAt && (size > j.o.CompactAt+2*j.table.bytes || j.peak > shrunkBy+2*j.table.bytes)
}

// settle takes note of a compaction that has ended.
func (j *Journal) settle(c compacted) {
	j.busy = false
	if c.err == nil {
		j.log.bytes -= c.before
	} else if c.err != errStopped {
		j.retryAt = j.log.bytes + j.o.CompactAt
		j.o.Log.Warn("journal: compaction failed, keeping the segments", "dir", j.dir, "err", c.err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stats.LogBytes = j.log.bytes
	if c.err == nil {
		j.stats.Compactions++
	} else {
		j.stats.Uncompacted++
	}
}

// compact writes a snapshot and removes what it makes superfluous, beside the
// writer.
func (j *Journal) compact(c compaction) error {
	if err := j.room(c.in, c); err != nil {
		return err
	}
	ended := j.o.expiredAt(j.o.now())
	passive := j.observer() != nil
	f, err := publish(j.o.fs, c.in, fileName(snapshotFile, c.seq), func(f file) error {
		return j.writeSnapshot(f, c, func(r Record) bool { return passive || !ended(r) })
	})
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	var expired []Record
	if !passive {
		expired = c.view.expired(ended)
	}
	for _, r := range expired {
		j.mu.Lock()
		if cur, ok := j.table.record(r.Group, r.Key); ok && cur.Seq == r.Seq {
			j.table.remove(r.Group, r.Key)
		}
		j.mu.Unlock()
	}
	return removeBefore(j.o.fs, c.in, c.seq)
}

// removeBefore removes the files that a snapshot makes superfluous.
func removeBefore(fs fileSystem, dir string, snapshot uint64) error {
	names, err := fs.Names(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		kind, seq, ok := parseName(name)
		if !ok || seq > snapshot || kind == snapshotFile && seq == snapshot {
			continue
		}
		if err := fs.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return fs.SyncDir(dir)
}

// room returns an error unless the disk has room for a snapshot, and for as much
// again, which may be put meanwhile: one that fills the disk would take from the
// journal what it needs to go on.
func (j *Journal) room(dir string, c compaction) error {
	free, err := j.o.fs.Free(dir)
	if need := 2 * c.bytes; err == nil && free < need {
		err = fmt.Errorf("the disk has %d MB free and compaction needs %d MB: free space, or the journal will fill the disk", free>>20, need>>20+1)
	}
	return err
}

// writeSnapshot writes the records that are to be kept.
func (j *Journal) writeSnapshot(f file, c compaction, keep func(Record) bool) error {
	w := bufio.NewWriterSize(f, 256<<10)
	if _, err := w.Write(appendHeader(nil, header{snapshotFile, c.seq, j.o.Identity})); err != nil {
		return err
	}
	var (
		buf   []byte
		count int
		since int // bytes since the last sync
		err   error
	)
	c.view.each(func(r Record) bool {
		if !keep(r) {
			return true
		}
		count++
		buf = appendEntry(buf[:0], entry{kind: putEntry, Record: r})
		_, err = w.Write(buf)
		if since += len(buf); err == nil && since >= syncEvery {
			since = 0
			err = errors.Join(w.Flush(), f.Sync())
		}
		if err == nil && j.stopping.Load() {
			err = errStopped
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	if _, err := w.Write(appendEntry(nil, endOf(c.seq, count))); err != nil {
		return err
	}
	return w.Flush()
}
