package ha

import (
	"cmp"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A journal with Options.Overflow outlasts a disk that is full, fails or stalls. It leaves its directory as it is, and
// goes on in the overflow directory, or without files if that has no room either. It moves
// there, and back, by a snapshot of its memory, so no failed write is ever repeated.

const (
	minFree    = 1 << 20 // bytes below which a disk counts as full
	resumeFree = 4 << 20 // bytes that a move needs beyond the room for a compaction

	idleAfter = 500 * time.Millisecond // without a sync, until CheckSpace probes the disk
	// A disk that fails or stalls again within relapseWithin of the return has to be well for probation.
	relapseWithin = 30 * time.Second
	probation     = 10 * time.Second
)

func noSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// discard is the segment of a journal without files.
type discard struct{}

func (discard) Read([]byte) (int, error)    { return 0, io.EOF }
func (discard) Write(b []byte) (int, error) { return len(b), nil }
func (discard) Truncate(int64) error        { return nil }
func (discard) Sync() error                 { return nil }
func (discard) Close() error                { return nil }

// SpaceNeeded returns the free bytes with which a journal that has overflowed returns to its disk.
func (s JournalStats) SpaceNeeded() int64 { return resumeFree + 2*s.Bytes }

// CheckSpace has the journal leave a disk that is full or fails, or return to one that is well. The
// owner of a journal with Options.Overflow calls it each second. It may wait for the disk.
func (j *Journal) CheckSpace() {
	needed := j.Stats().SpaceNeeded()
	j.mu.Lock()
	in, busy, idle := j.in, j.moveTo != "" || j.err != nil, time.Since(j.syncedAt) >= idleAfter
	j.mu.Unlock()
	if busy {
		return
	}
	var err error
	switch {
	case in != j.dir:
		err = j.checkReturn(needed)
	case !hasRoom(j.o.fs, j.dir, minFree):
		err = syscall.ENOSPC
	case idle:
		_, err = j.timeProbe(1)
	}
	toOverflow := in == "" && hasRoom(j.o.fs, filepath.Dir(j.o.Overflow), needed)
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.in != in || j.moveTo != "" {
		return
	}
	now := j.o.now()
	if in != j.dir && err != nil {
		j.noteFault(err)
	}
	switch {
	case in == j.dir && err != nil:
		j.requestLeave(err)
	case in == j.dir || now.Before(j.moveAfter):
	case err == nil && !now.Before(j.returnAfter):
		j.requestMove(j.dir)
	case toOverflow:
		j.requestMove(j.o.Overflow)
	}
}

// checkReturn returns why the journal cannot return to its disk.
func (j *Journal) checkReturn(needed int64) error {
	if !hasRoom(j.o.fs, j.dir, needed) {
		return syscall.ENOSPC
	}
	took, err := j.timeProbe(probeSize) // only a write shows a quota
	if err == nil && (took > diskDeadline/2 || j.abandoned.Load() > 0) {
		return ErrStalled
	}
	return err
}

func (j *Journal) timeProbe(size int) (time.Duration, error) {
	j.probing.op.Add(1)
	began := time.Now()
	err := j.probe(size)
	took := time.Since(began)
	j.probing.op.Add(1)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lastSync = took
	return took, err
}

// noteFault notes why the journal is not on its disk. mu is held.
func (j *Journal) noteFault(err error) {
	if j.left = err; j.relapsed && !noSpace(err) {
		j.returnAfter = j.o.now().Add(probation)
	}
}

// requestLeave has the writer leave the disk, if it is there. mu is held.
func (j *Journal) requestLeave(why error) {
	if j.in == j.dir && j.moveTo == "" {
		j.left = why
		j.requestMove(j.o.Overflow)
	}
}

func hasRoom(fs fileSystem, dir string, bytes int64) bool {
	free, err := fs.Free(dir)
	return err != nil || free >= bytes
}

// requestMove has the writer move after its next group. mu is held.
func (j *Journal) requestMove(to string) {
	j.moveTo, j.pending.urgent = to, true
	j.wake.Signal()
}

// outlasts reports whether the journal goes on after an error of the writer.
func (j *Journal) outlasts(err error) bool {
	if j.o.Overflow == "" || j.Err() != nil {
		return false
	}
	j.mu.Lock()
	if j.in == j.dir {
		j.left = err
	}
	j.mu.Unlock()
	j.switchTo("", discard{})
	j.mu.Lock()
	defer j.mu.Unlock()
	j.requestMove(j.o.Overflow)
	return true
}

// switchTo has the writer append to a segment in dir.
func (j *Journal) switchTo(dir string, segment file) {
	j.abandonFiles()
	j.mu.Lock()
	leaves, why := j.in == j.dir, j.left
	if dir == j.dir {
		j.returned = j.o.now()
	} else if leaves {
		j.relapsed = j.o.now().Sub(j.returned) < relapseWithin
		j.noteFault(why)
	}
	j.file, j.in, j.stats.Overflowed = segment, dir, dir != j.dir
	j.mu.Unlock()
	if dir == j.dir {
		j.o.Log.Info("journal: the disk has recovered, and all records are on it", "dir", j.dir)
	} else if leaves {
		j.o.Log.Error("journal: continuing in memory", "dir", j.dir, "err", why)
	}
}

func (j *Journal) awaitCompaction() {
	if j.busy {
		j.settle(<-j.finished)
	}
}

// move continues the journal in c.to. If that fails, the journal stays away from its disk.
func (j *Journal) move(c compaction) {
	if j.in == j.dir {
		j.switchTo("", discard{})
	}
	j.awaitCompaction()
	j.moving = true
	began, pause := j.o.now(), time.Duration(0)
	if segment, size, err := j.beginIn(c); err == nil {
		j.switchTo(c.to, segment)
		j.first, j.size, j.bytes, j.retryAt = c.seq+1, size, size, 0
		if err := errors.Join(removeBefore(j.writerFS(), c.to, c.seq), j.removeUnfinished()); err != nil {
			j.o.Log.Warn("journal: remove old segments", "dir", c.to, "err", err)
		}
		if c.to == j.dir {
			clearOverflow(j.o)
		}
	} else {
		j.o.Log.Warn("journal: write the records that are in memory", "dir", c.to, "err", err)
		pause = 10 * j.o.now().Sub(began) // the writer has other work
	}
	j.moving = false
	j.endMove(pause)
	if written := j.observer(); written != nil {
		written(c.seq, j.Err())
	}
}

// endMove allows the next move after a pause.
func (j *Journal) endMove(pause time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.moveTo, j.moveAfter = "", j.o.now().Add(pause)
}

// removeUnfinished removes what an abandoned move has left.
func (j *Journal) removeUnfinished() error {
	fs := j.writerFS()
	names, err := fs.Names(j.in)
	for _, name := range names {
		final, unfinished := strings.CutSuffix(name, tempSuffix)
		if _, seq, ok := parseName(final); ok && unfinished && seq > 0 {
			err = errors.Join(err, fs.Remove(filepath.Join(j.in, name)))
		}
	}
	return err
}

// beginIn writes a snapshot and an empty segment into c.to. Recovery takes either one alone
// for damage, so the segment is complete first and gets its name last: see finishMove.
func (j *Journal) beginIn(c compaction) (segment file, size int64, err error) {
	fs, path := j.writerFS(), filepath.Join(c.to, fileName(segmentFile, c.seq+1))
	if err := fs.MakeDir(c.to); err != nil {
		return nil, 0, err
	}
	if !hasRoom(fs, c.to, minFree+2*c.bytes) {
		return nil, 0, syscall.ENOSPC
	}
	if segment, err = fs.Create(path + tempSuffix); err != nil {
		return nil, 0, err
	}
	n, err := segment.Write(appendHeader(nil, header{segmentFile, c.seq + 1, j.o.Identity}))
	name := fileName(snapshotFile, c.seq)
	var snapshot file
	if err = cmp.Or(err, segment.Sync(), fs.SyncDir(c.to)); err == nil {
		snapshot, err = publish(fs, c.to, name, func(f file) error {
			return j.writeSnapshot(f, c, func(Record) bool { return true })
		})
	}
	if err == nil {
		err = cmp.Or(snapshot.Close(), fs.Rename(path+tempSuffix, path), fs.SyncDir(c.to))
	}
	if err != nil {
		if names, unknown := fs.Names(c.to); unknown == nil && !slices.Contains(names, name) {
			_ = fs.Remove(path + tempSuffix) // else the next opening does it
		}
		return nil, 0, errors.Join(err, segment.Close())
	}
	return segment, int64(n), nil
}

// finishMove names the segment of a move that was interrupted after its snapshot.
func finishMove(dir string, o Options) error {
	if o.Overflow == "" {
		return nil
	}
	names, err := o.fs.Names(dir)
	for _, name := range names {
		kind, seq, _ := parseName(name)
		next := fileName(segmentFile, seq+1)
		if kind == snapshotFile && !slices.Contains(names, next) && checkHeader(o.fs, dir, next+tempSuffix, header{segmentFile, seq + 1, o.Identity}) == nil {
			err = errors.Join(err, o.fs.Rename(filepath.Join(dir, next+tempSuffix), filepath.Join(dir, next)), o.fs.SyncDir(dir))
		}
	}
	return err
}

// recoverOverflow returns the overflow directory and its content if that continues the
// journal that was found in dir, and otherwise dir and that journal.
func recoverOverflow(dir string, found *recovered, o Options) (string, *recovered) {
	if o.Overflow == "" {
		return dir, found
	}
	if r := found.report; r.LastSeq > 0 && r.Damage == "" && finishMove(o.Overflow, o) == nil {
		later, err := recoverDir(o.Overflow, o)
		if err != nil {
			o.Log.Error("journal: the records of the time of a full disk are unreadable", "dir", o.Overflow, "err", err)
		} else if later.report.LastSeq > r.LastSeq {
			later.report.Unproven = r.Unproven
			return o.Overflow, later
		}
	}
	clearOverflow(o)
	return dir, found
}

func clearOverflow(o Options) {
	names, _ := o.fs.Names(o.Overflow) // mostly there is no such directory
	for _, name := range names {
		if err := o.fs.Remove(filepath.Join(o.Overflow, name)); err != nil {
			o.Log.Warn("journal: empty the overflow directory", "err", err)
		}
	}
}
