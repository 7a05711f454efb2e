package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"bellwether/controller/machine"
	"bellwether/controller/machine/diskspace"
)

// probeSize is what has to find room before a member takes part.
const probeSize = 1 << 20

const maxSlowFor = 2 * time.Second

// probe tries whether the disk takes so many bytes.
func probe(dir string, size int) error {
	f, err := os.Create(filepath.Join(dir, "probe"))
	if err == nil {
		_, err = f.Write(make([]byte, size))
		err = cmp.Or(err, f.Sync(), f.Close(), os.Remove(f.Name()))
	}
	if err != nil {
		return fmt.Errorf("probe the disk: %w", err)
	}
	return nil
}

// disk is the log and the votes of a member on their disk, watched. A write that fails is
// repeated until it succeeds: Raft would go on as a follower that learns nothing, or panic.
type disk struct {
	raft.LogStore
	votes raft.StableStore
	ctx   context.Context // ends with the member

	machine machine.Machine
	dir     string
	quiet   quiescence // is told of each new entry

	patient bool          // a write is repeated; set before Raft starts
	failed  chan struct{} // capacity 1: one has begun to be

	mu       sync.Mutex
	next     uint64
	under    map[uint64]time.Time // writes that are under way, by when they began
	blocked  int                  // writes that are being repeated
	err      error                // of the last attempt
	took     time.Duration        // by that
	finished time.Time

	// A slow attempt counts for as long again, or the next quick one would hide a disk that stalls now and then.
	slowest      time.Duration
	slowestUntil time.Time
}

func newDisk(ctx context.Context, logs raft.LogStore, votes raft.StableStore) *disk {
	return &disk{LogStore: logs, votes: votes, ctx: ctx, under: make(map[uint64]time.Time), failed: make(chan struct{}, 1)}
}

// write does a write.
func (d *disk) write(do func() error) error {
	err := d.attempt(do)
	if !d.patient || err == nil {
		return err
	}
	d.block(1)
	defer d.block(-1)
	offer(d.failed, struct{}{})
	for err != nil { // bbolt has rolled back, and writes every page again
		select {
		case <-d.ctx.Done():
			return err
		case <-time.After(rewriteAfter):
		}
		err = d.attempt(do)
	}
	return nil
}

func (d *disk) block(by int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.blocked += by
}

func (d *disk) attempt(do func() error) error {
	began := time.Now()
	d.mu.Lock()
	d.next++
	id := d.next
	d.under[id] = began
	d.mu.Unlock()
	err := d.machine.AwaitDisk(d.dir)
	if err == nil {
		err = do()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.under, id)
	d.err, d.took, d.finished = err, time.Since(began), time.Now()
	if d.took > d.slowest || d.finished.After(d.slowestUntil) {
		d.slowest, d.slowestUntil = d.took, d.finished.Add(min(d.took, maxSlowFor))
	}
	return err
}

// probe syncs a file beside the log. A lack of space is no error: the log has its reserve.
func (d *disk) probe() {
	_ = d.attempt(func() error { // writes has the outcome
		if d.machine.Virtual != nil {
			return nil
		}
		if err := probe(d.dir, 1); !diskspace.Exhausted(err) {
			return err
		}
		return nil
	})
}

// writes is how the writes to a disk fare.
type writes struct {
	oldest  uint64        // of those under way; 0: there is none
	waiting time.Duration // for that
	took    time.Duration // by the last one
	idle    time.Duration // since that
	err     error         // of that
	slowest time.Duration // of the last few
	blocked bool          // one has failed, and is being repeated
}

func (d *disk) writes() writes {
	d.mu.Lock()
	defer d.mu.Unlock()
	w := writes{took: d.took, idle: time.Since(d.finished), err: d.err, blocked: d.blocked > 0}
	if time.Now().Before(d.slowestUntil) {
		w.slowest = d.slowest
	}
	for id, began := range d.under {
		if w.oldest == 0 || id < w.oldest {
			w.oldest, w.waiting = id, time.Since(began)
		}
	}
	return w
}

// StoreLog implements raft.LogStore.
func (d *disk) StoreLog(l *raft.Log) error {
	defer d.quiet.stored(l.Index)
	return d.write(func() error { return d.LogStore.StoreLog(l) })
}

// StoreLogs implements raft.LogStore.
func (d *disk) StoreLogs(l []*raft.Log) error {
	if len(l) > 0 {
		defer d.quiet.stored(l[len(l)-1].Index)
	}
	return d.write(func() error { return d.LogStore.StoreLogs(l) })
}

// DeleteRange implements raft.LogStore.
func (d *disk) DeleteRange(first, last uint64) error {
	return d.write(func() error { return d.LogStore.DeleteRange(first, last) })
}

// vote is a write without which raft would panic: it does not return then.
func (d *disk) vote(do func() error) error {
	err := d.write(do)
	if err != nil {
		<-d.ctx.Done()
		runtime.Goexit()
	}
	return nil
}

// Set implements raft.StableStore.
func (d *disk) Set(key, val []byte) error {
	return d.vote(func() error { return d.votes.Set(key, val) })
}

// SetUint64 implements raft.StableStore.
func (d *disk) SetUint64(key []byte, val uint64) error {
	// raft.NewRaft stores the term that it has just read. If that failed, Start would never return.
	if stored, err := d.votes.GetUint64(key); stored == val && (err == nil || errors.Is(err, raftboltdb.ErrKeyNotFound)) {
		return nil
	}
	return d.vote(func() error { return d.votes.SetUint64(key, val) })
}

// Get implements raft.StableStore.
func (d *disk) Get(key []byte) ([]byte, error) { return d.votes.Get(key) }

// GetUint64 implements raft.StableStore.
func (d *disk) GetUint64(key []byte) (uint64, error) { return d.votes.GetUint64(key) }

// hanging judges whether a write hangs. It holds no clock.
type hanging struct {
	limit time.Duration
	id    uint64    // the oldest write
	since time.Time // when it was seen first
	last  time.Time // when it was looked
}

// look takes an observation and returns for how long the oldest write has been
// seen under way. A look that comes late, after a freeze of the whole process
// say, begins the time again.
func (h *hanging) look(now time.Time, oldest uint64) time.Duration {
	late := now.Sub(h.last) > h.limit/2
	h.last = now
	if oldest == 0 || oldest != h.id || late {
		h.id, h.since = oldest, now
	}
	return now.Sub(h.since)
}
