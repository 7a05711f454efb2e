package ha

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const defaultMaxBytes = 512 << 20

// Options says how a journal is kept. Only Identity is required; zero fields
// take the defaults.
type Options struct {
	Identity string       // cluster and node that own the directory, 1 to 255 bytes
	OnFail   func(error)  // called once, on another goroutine, if the journal turns failed
	Log      *slog.Logger // default slog.Default()

	// Clock is the time by which records expire; nil: the time of day.
	Clock *SteadyClock

	// Salvage makes OpenJournal go on where it would return ErrCorrupt: with what
	// can still be read, and the damaged files set aside. Recovery tells.
	Salvage bool

	// Watermark is the path of a file that says how far the journal was synced. A journal
	// that ends before that is damaged. "": none.
	Watermark string

	// Tail is memory that outlives the process, the same at each opening; see TailSize. With
	// it, an entry that needs no sync is written with the next sync. nil: at once.
	Tail []byte

	// Overflow is a directory of its own, in memory that outlives the process. With it, the journal
	// goes on while its disk is full, fails or stalls: see CheckSpace and WatchDisk. "": an error
	// turns the journal failed.
	Overflow string

	Gather      time.Duration // longest wait for callers of the last sync group to come again; default 1 ms, negative: none
	SegmentSize int64         // bytes at which a segment ends; default 16 MiB
	CompactAt   int64         // bytes of segments, beyond twice the live records, that cause a compaction; default 8 MiB
	MaxPending  int64         // bytes that may wait for the disk, else ErrBacklog; default 16 MiB
	MaxBytes    int64         // bytes of records in memory, else ErrFull; default 512 MiB

	fs  fileSystem
	now func() time.Time
}

func (o Options) withDefaults() Options {
	for _, d := range []struct {
		field *int64
		value int64
	}{{&o.SegmentSize, 16 << 20}, {&o.CompactAt, 8 << 20}, {&o.MaxPending, 16 << 20}, {&o.MaxBytes, defaultMaxBytes}} {
		if *d.field <= 0 {
			*d.field = d.value
		}
	}
	if o.Gather == 0 {
		o.Gather = time.Millisecond
	}
	if o.Log == nil {
		o.Log = slog.Default()
	}
	if o.fs == nil {
		o.fs = disk{}
	}
	if o.now == nil {
		o.now = time.Now
	}
	return o
}

// Journal is a Store on one disk.
type Journal struct {
	dir      string
	o        Options
	recovery Recovery
	trails   bool          // it was not closed, and its tail is lost
	crashed  bool          // it was not closed, and its tail is still there
	lock     io.Closer     // of the directory
	done     chan struct{} // the writer has ended
	stopping atomic.Bool   // compaction is to be given up

	synced        chan struct{} // capacity 1: the watermark can be raised
	stopWatermark func()
	replacing     chan struct{} // capacity 1: a copy is being set aside

	kept atomic.Uint64 // seq up to which all entries outlive the process; written with mu held

	mu      sync.Mutex
	tail    tail
	wake    sync.Cond // the writer has something to do
	table   *table
	meta    metadata
	marked  uint64 // version of the clock's mark in meta
	seq     uint64 // of the newest record
	pending group  // to be written next
	goal    int    // records in it at which the writer is to be told; 0: it does not wait for any
	open    uint64 // seq of the first entry of a sync group that is written in part; 0: there is none
	closed  bool
	err     error // why the journal failed
	stats   JournalStats
	written func(uint64, error) // of the owner, if there is one
	handed  func()              // the same

	in        string    // directory of the segment: dir, Overflow, or "" for none; changed by the writer
	moveTo    string    // directory in which the writer is to continue; "": the same
	moveAfter time.Time // no move is requested before

	left        error     // why the journal is not on its disk
	returned    time.Time // when it last came back
	relapsed    bool      // it has left soon after that
	returnAfter time.Time
	lastSync    time.Duration // of the disk, by the writer or a probe
	syncedAt    time.Time     // by the writer

	writing, probing stopwatch
	abandoned        atomic.Int64 // operations that have not ended; the journal does not return before

	enough chan struct{} // capacity 1: pending has reached goal
	late   *time.Timer   // makes pending urgent while a group is open
	log                  // of the writer goroutine
}

// group is what one write takes. One sync makes it safe, together with what was
// written before it since the last sync.
type group struct {
	bytes    []byte
	first    uint64 // seq of its first record
	count    int
	waiting  int // of its records, for a sync at once
	inTail   int // of its first records
	promises []func(error)
	urgent   bool // somebody waits until it is safe
}

// syncWithin is how long what nobody waits for may not be safe.
const syncWithin = 5 * time.Millisecond

// JournalStats are the figures of a journal. Counters are since opening.
type JournalStats struct {
	Records     int           // in memory
	Bytes       int64         // of them, with an allowance for what holds them
	Seq         uint64        // of the newest record
	Durable     uint64        // seq up to which all is safe
	Pending     int           // bytes that wait for the disk
	LogBytes    int64         // size of the segments on disk
	Syncs       uint64        // sync groups written
	SyncTime    time.Duration // spent writing and syncing them
	SlowestSync time.Duration
	Refused     uint64 // records that were not taken
	Compactions uint64
	Uncompacted uint64 // compactions that went wrong
	Overflowed  bool   // it has left its disk: what is acknowledged survives no power cut
}

// OpenJournal opens the journal in dir, or creates it there. Errors are
// ErrIdentity, ErrLocked, ErrVersion, ErrCorrupt (never with Salvage) or those
// of the disk; then nothing in the directory has been changed.
func OpenJournal(dir string, o Options) (*Journal, error) {
	j, err := openJournal(dir, o.withDefaults())
	if err != nil {
		return nil, fmt.Errorf("open journal %s: %w", dir, err)
	}
	return j, nil
}

func openJournal(dir string, o Options) (*Journal, error) {
	if o.Identity == "" || len(o.Identity) > maxIdentity {
		return nil, errors.New("the identity needs 1 to 255 bytes")
	}
	if err := o.fs.MakeDir(dir); err != nil {
		return nil, err
	}
	lock, err := o.fs.Lock(dir)
	if err != nil {
		return nil, err
	}
	if err := finishMove(dir, o); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	watermark := readWatermark(o)
	rec, err := recoverTo(watermark, dir, o)
	if err != nil {
		lock.Close()
		return nil, err
	}
	in, rec := recoverOverflow(dir, rec, o)
	j := &Journal{
		dir: dir, in: in, o: o, recovery: rec.report, lock: lock, done: make(chan struct{}), enough: make(chan struct{}, 1),
		table: rec.table, seq: rec.report.LastSeq, meta: rec.meta, synced: make(chan struct{}, 1), replacing: make(chan struct{}, 1),
	}
	j.wake.L, j.left = &j.mu, ErrStalled // until CheckSpace knows better
	j.stats.Durable, j.stats.Overflowed = j.seq, in != dir
	if err := j.begin(rec); err != nil {
		lock.Close()
		return nil, err
	}
	j.trails = rec.last != "" && !rec.closed() && o.Tail != nil && newTail(o.Tail).unused()
	j.crashed = rec.last != "" && !rec.closed() && o.Tail != nil && !j.trails
	if err := j.replayTail(); err != nil {
		return nil, errors.Join(err, j.file.Close(), lock.Close())
	}
	j.stats.LogBytes = j.log.bytes
	if c := rec.report; c.CutFile != "" {
		o.Log.Warn("journal: truncated an incomplete write", "file", c.CutFile,
			"offset", c.CutOffset, "bytes", c.CutBytes, "reason", c.CutReason)
	}
	j.late = time.AfterFunc(syncWithin, j.hurry)
	j.late.Stop()
	j.stopWatermark = j.keepWatermark(watermark)
	go j.write()
	return j, nil
}

// hurry has a sync group ended that is open.
func (j *Journal) hurry() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.open != 0 || j.pending.count > 0 {
		j.pending.urgent = true
		j.wake.Signal()
	}
}

// begin makes the directory ready for appending.
func (j *Journal) begin(rec *recovered) error {
	if rec.report.Damage == "" {
		err := j.log.open(j, rec)
		if err != nil && rec.last != "" && j.outlasts(err) {
			return nil
		}
		return err
	}
	if err := j.replace(); err != nil {
		return fmt.Errorf("replace what is damaged: %w", err)
	}
	if err := j.log.open(j, rec); err != nil {
		return err
	}
	if err := j.setAside(rec.aside); err != nil {
		j.file.Close()
		return fmt.Errorf("set aside what is damaged: %w", err)
	}
	j.o.Log.Error("journal: damaged, continuing with the readable entries", "dir", j.dir, "damage", rec.report.Damage,
		"records", rec.report.Records, "set aside as", damagedPrefix+"*")
	return nil
}

// Recovery says what opening the journal found.
func (j *Journal) Recovery() Recovery { return j.recovery }

// Put implements Store. A journal by itself knows no epochs.
func (j *Journal) Put(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	j.Share(group, key, slices.Clone(value), expires, durable)
}

// Share implements Store.
func (j *Journal) Share(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	r := newRecord(group, key, 0, value, j.o.Clock.groupTime(group, expires))
	if _, err := j.keep(putEntry, r, durable != nil, durable); err != nil {
		refuse(durable, err)
	}
}

// newRecord returns a record that takes value over.
func newRecord(group uint32, key string, epoch uint64, value []byte, expires time.Time) Record {
	r := Record{
		Group: group, Key: strings.Clone(key), Epoch: epoch,
		Expires: expiryTime(expiryNanos(expires)), Value: value,
	}
	if !summedLate(r) {
		r.sum = summand(r)
	}
	return r
}

// Delete implements Store.
func (j *Journal) Delete(group uint32, key string, durable func(error)) {
	if _, err := j.keep(deleteEntry, Record{Group: group, Key: key}, durable != nil, durable); err != nil {
		refuse(durable, err)
	}
}

// keep takes a change, unless there is an error, and returns its seq. Unless it is
// urgent, it may not be safe for syncWithin.
func (j *Journal) keep(kind entryType, r Record, urgent bool, durable func(error)) (uint64, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	err := j.refusal(r.Key, r.Value)
	if err == nil && kind == putEntry && j.table.bytes+cost(r.Key, len(r.Value)) > j.o.MaxBytes && j.table.bytes+j.table.growth(r) > j.o.MaxBytes {
		err = ErrFull
	}
	if err != nil {
		j.stats.Refused++
		return 0, err
	}
	j.markClock()
	r.Seq = j.add(entry{kind: kind, Record: r}, urgent, durable)
	if kind == putEntry {
		j.table.put(r)
	} else {
		j.table.remove(r.Group, r.Key)
	}
	return r.Seq, nil
}

// refusal returns why a record cannot be taken.
func (j *Journal) refusal(key string, value []byte) error {
	switch size := int64(len(j.pending.bytes) + entryPrefix + entryFixed + len(key) + len(value)); {
	case j.closed:
		return ErrClosed
	case j.err != nil:
		return j.err
	case size > j.o.MaxPending:
		return ErrBacklog
	}
	return checkSize(key, value)
}

// add gives an entry the next seq and puts it into the pending group.
func (j *Journal) add(e entry, urgent bool, durable func(error)) uint64 {
	j.seq++
	p := &j.pending
	if len(p.bytes) == 0 {
		p.first = j.seq
		switch {
		case j.open != 0 || urgent:
		case j.o.Tail != nil:
			j.late.Reset(tailSyncWithin)
		default:
			j.late.Reset(syncWithin)
		}
	}
	if p.count++; urgent {
		if p.waiting++; p.waiting == j.goal {
			j.enough <- struct{}{}
		}
	}
	// An empty journal counts as a lost one: its first record is not to wait.
	p.urgent = p.urgent || urgent || j.stats.Durable == 0 && e.Group != metaGroup
	first := p.first
	if j.open != 0 {
		first = j.open
	}
	e.Seq, e.back = j.seq, uint32(j.seq-first)
	if t := j.meta.timelines[e.Group]; t != nil {
		t.count(&e)
	}
	inTail := j.tail.extend(len(p.bytes) + entryPrefix + entryFixed + len(e.Key) + len(e.Value))
	p.bytes = appendEntry(p.bytes, e)
	if inTail {
		p.inTail++
		j.kept.CompareAndSwap(j.seq-1, j.seq)
	}
	if j.writable() {
		j.wake.Signal()
	}
	if durable != nil {
		p.promises = append(p.promises, durable)
	}
	return j.seq
}

// record returns what is under a key.
func (j *Journal) record(group uint32, key string) (Record, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.table.record(group, key)
}

// Range implements Store.
func (j *Journal) Range(group uint32, fn func(Record) bool) {
	j.mu.Lock()
	v := j.table.freeze(group)
	j.mu.Unlock()
	v.each(j.o.Clock.timesOfDay(group, fn))
}

// own makes the caller the owner of the journal. written is called, on the
// writer's goroutine, with the seq up to which everything is safe, or with why
// that cannot be; handed, before that, after each write, which may have advanced
// kept. From now on only the owner removes what
// has expired.
func (j *Journal) own(written func(uint64, error), handed func()) (durable uint64, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.written, j.handed = written, handed
	return j.stats.Durable, j.err
}

func (j *Journal) observer() func(uint64, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.written
}

// Err returns why the journal turned failed, or nil.
func (j *Journal) Err() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.err
}

// Abandon makes the journal failed, as an error of its disk would: one that
// hangs reports none.
func (j *Journal) Abandon(err error) { j.fail(fmt.Errorf("abandon journal: %w", err)) }

// probeSize is what has to find room before a disk counts as usable again.
const probeSize = 1 << 20

// Probe tries whether a journal that failed would find its disk in order if it
// were opened anew: nil means that a megabyte can be made safe there. It changes
// nothing that counts, and the journal stays failed.
func (j *Journal) Probe() error { return j.probe(probeSize) }

func (j *Journal) probe(size int) error {
	name := filepath.Join(j.dir, fileName(segmentFile, 0)+tempSuffix) // what is left of it goes at the next opening
	f, err := j.o.fs.Create(name)
	if err == nil {
		_, err = f.Write(make([]byte, size))
		err = cmp.Or(err, f.Sync(), f.Close(), j.o.fs.Remove(name))
	}
	if err != nil {
		return fmt.Errorf("probe the disk of journal %s: %w", j.dir, err)
	}
	return nil
}

// Stats returns the figures of now.
func (j *Journal) Stats() JournalStats {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := j.stats
	s.Records, s.Bytes, s.Seq, s.Pending = j.table.count, j.table.bytes, j.seq, len(j.pending.bytes)
	return s
}

// Close makes what was put before safe and releases the directory. It returns
// the error of a journal that failed.
func (j *Journal) Close() error {
	j.mu.Lock()
	j.closed = true
	j.wake.Signal()
	j.mu.Unlock()
	j.stopping.Store(true)
	<-j.done
	return j.Err()
}
