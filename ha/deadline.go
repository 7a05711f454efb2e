package ha

import (
	"errors"
	"runtime"
	"sync/atomic"
	"time"
)

// A system call on a stalled disk cannot be interrupted. So the writer's goroutine is abandoned
// in it, and another one goes on without the disk. An operation that returns in time costs two
// atomic instructions.

// WatchEvery is how often the owner of a journal with Options.Overflow calls WatchDisk.
const WatchEvery = 250 * time.Millisecond

// diskDeadline is how long a file operation may take.
const diskDeadline = time.Second

// ErrStalled means that a file operation has taken more than a second.
var ErrStalled = errors.New("the disk is too slow")

// DiskState is how the disk of a journal is.
type DiskState struct {
	SyncTime time.Duration // of the last sync, or so far of the one under way
	Left     error         // why the journal has overflowed; nil: it has not
}

// stopwatch times operations that follow each other. It counts the calls of WatchDisk instead
// of reading a clock, so a process that was frozen does not blame its disk.
type stopwatch struct {
	op      atomic.Uint64 // odd while one is under way
	seen    uint64
	elapsed time.Duration
}

func (s *stopwatch) tick() time.Duration {
	if op := s.op.Load(); op%2 == 1 && op == s.seen {
		s.elapsed += WatchEvery
	} else {
		s.seen, s.elapsed = op, 0
	}
	return s.elapsed
}

// WatchDisk has the journal leave a disk that has missed the deadline. It never waits.
func (j *Journal) WatchDisk() DiskState {
	j.mu.Lock()
	defer j.mu.Unlock()
	writing, probing := j.writing.tick(), j.probing.tick()
	switch {
	case j.o.Overflow == "" || j.closed:
	case writing >= diskDeadline:
		if abandoned := j.writing.op.CompareAndSwap(j.writing.seen, j.writing.seen+1); abandoned {
			j.abandoned.Add(1)
			j.lastSync = writing
			go j.resume()
		}
	case probing >= diskDeadline:
		j.requestLeave(ErrStalled)
	}
	s := DiskState{SyncTime: max(j.lastSync, writing, probing)}
	if j.stats.Overflowed {
		s.Left = j.left
	}
	return s
}

// resume is the writer that succeeds an abandoned one.
func (j *Journal) resume() {
	if j.moving && j.in != j.dir {
		j.endMove(10 * diskDeadline)
	} else {
		j.outlasts(ErrStalled)
	}
	j.moving = false
	if j.unanswered.urgent || j.unanswered.count > 0 {
		_ = j.answer(j.unanswered) // it has told those who wait
	}
	j.write()
}

// timed runs a file operation of the writer. It does not return if that is abandoned, so op
// must change nothing of the journal.
func (j *Journal) timed(op func() error) error {
	id := j.writing.op.Add(1)
	err := op()
	if inTime := j.writing.op.CompareAndSwap(id, id+1); !inTime {
		j.abandoned.Add(-1)
		runtime.Goexit()
	}
	return err
}

// writerFS returns the file system for the writer's goroutine.
func (j *Journal) writerFS() fileSystem { return timedFS{j.o.fs, j} }

type timedFS struct {
	fileSystem
	j *Journal
}

func (t timedFS) MakeDir(dir string) error {
	return t.j.timed(func() error { return t.fileSystem.MakeDir(dir) })
}

func (t timedFS) Rename(from, to string) error {
	return t.j.timed(func() error { return t.fileSystem.Rename(from, to) })
}

func (t timedFS) Remove(name string) error {
	return t.j.timed(func() error { return t.fileSystem.Remove(name) })
}

func (t timedFS) SyncDir(dir string) error {
	return t.j.timed(func() error { return t.fileSystem.SyncDir(dir) })
}

func (t timedFS) Names(dir string) (names []string, err error) {
	err = t.j.timed(func() error { names, err = t.fileSystem.Names(dir); return err })
	return names, err
}

func (t timedFS) Free(dir string) (free int64, err error) {
	err = t.j.timed(func() error { free, err = t.fileSystem.Free(dir); return err })
	return free, err
}

func (t timedFS) Create(name string) (file, error) { return t.open(t.fileSystem.Create, name) }
func (t timedFS) Append(name string) (file, error) { return t.open(t.fileSystem.Append, name) }

func (t timedFS) open(open func(string) (file, error), name string) (file, error) {
	f := &timedFile{j: t.j}
	if err := t.j.timed(func() (err error) { f.file, err = open(name); return err }); err != nil {
		return nil, err
	}
	return f, nil
}

type timedFile struct {
	file
	j      *Journal
	buffer []byte
}

// Write writes a copy, since the next writer uses b again while an abandoned write may yet read it.
func (f *timedFile) Write(b []byte) (n int, err error) {
	if f.j.o.Overflow != "" {
		b = append(f.buffer[:0], b...)
		if cap(b) <= keptBuffer {
			f.buffer = b
		}
	}
	err = f.j.timed(func() error { n, err = f.file.Write(b); return err })
	return n, err
}

func (f *timedFile) Sync() error  { return f.j.timed(f.file.Sync) }
func (f *timedFile) Close() error { return f.j.timed(f.file.Close) }

// abandonFiles leaves the segment, and a compaction, to a goroutine that may wait for the disk.
func (j *Journal) abandonFiles() {
	segment, _ := j.file.(*timedFile)
	compacting, finished := j.busy, j.finished
	j.busy, j.finished = false, make(chan compacted, 1)
	j.abandoned.Add(1)
	go func() {
		defer j.abandoned.Add(-1)
		if segment != nil {
			_ = segment.file.Close() // a snapshot supersedes it
		}
		if compacting {
			<-finished
		}
	}()
}
