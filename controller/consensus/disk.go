package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/diskspace"
)

// diskLooks is how often, within the time after which a disk counts as hanging,
// it is looked at.
const diskLooks = 6

// probeSize is what has to find room before a member takes part.
const probeSize = 1 << 20

// probe tries whether the disk takes anything. A member that joins and ends at
// its first write would trouble the others each time.
func probe(dir string) error {
	f, err := os.Create(filepath.Join(dir, "probe"))
	if err == nil {
		_, err = f.Write(make([]byte, probeSize))
		err = errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
	}
	if err != nil {
		return fmt.Errorf("probe the disk: %w", err)
	}
	return nil
}

// disk is the log and the votes of a member on their disk, watched: a write that
// fails, or that hangs, is reported. Raft itself goes on for ever as a follower
// that answers heartbeats and learns nothing, or panics.
type disk struct {
	raft.LogStore
	votes raft.StableStore
	ctx   context.Context // ends with the member
	fail  func(error)     // may be called more than once

	machine machine.Machine
	dir     string
	quiet   quiescence // is told of each new entry

	patient   bool          // a write waits for space; set before Raft starts
	blocked   atomic.Int64  // writes that do
	exhausted chan struct{} // capacity 1: one has begun to

	mu    sync.Mutex
	next  uint64
	under map[uint64]time.Time // writes that are under way, by when they began
}

func newDisk(ctx context.Context, logs raft.LogStore, votes raft.StableStore, fail func(error)) *disk {
	return &disk{LogStore: logs, votes: votes, ctx: ctx, fail: fail, under: make(map[uint64]time.Time), exhausted: make(chan struct{}, 1)}
}

// write does a write.
func (d *disk) write(do func() error) error {
	err := d.attempt(do)
	if d.patient && diskspace.Exhausted(err) {
		d.blocked.Add(1)
		defer d.blocked.Add(-1)
		offer(d.exhausted, struct{}{})
		for diskspace.Exhausted(err) { // bbolt has rolled back, and writes every page again
			select {
			case <-d.ctx.Done():
				return err
			case <-time.After(rewriteAfter):
			}
			err = d.attempt(do)
		}
	}
	if err != nil && d.ctx.Err() == nil {
		d.fail(err)
	}
	return err
}

func (d *disk) attempt(do func() error) error {
	d.mu.Lock()
	d.next++
	id := d.next
	d.under[id] = time.Now()
	d.mu.Unlock()
	err := d.machine.AwaitDisk(d.dir)
	if err == nil {
		err = do()
	}
	d.mu.Lock()
	delete(d.under, id)
	d.mu.Unlock()
	return err
}

// oldest is the write that has been under way for longest; 0: there is none.
func (d *disk) oldest() (id uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.under {
		if id == 0 || i < id {
			id = i
		}
	}
	return id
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

// watchDisk ends a member whose disk hangs: it would stay behind the others
// without end, and hold what it serves all the same.
func (c *Controller) watchDisk() {
	h := hanging{limit: c.cfg.diskTime}
	for {
		select {
		case <-c.ctx.Done():
			return
		case now := <-cadence.After(c.cfg.diskTime / diskLooks):
			if d := h.look(now, c.disk.oldest()); d >= c.cfg.diskTime {
				c.stall("controller disk is stalled; stopping until it recovers", "for", d)
				return
			}
		}
	}
}

// stall ends this member, saying why, once. If it leads, its followers hear no
// more of it from now on, and choose another leader: raft would go on sending
// heartbeats while its disk hangs.
func (c *Controller) stall(why string, args ...any) {
	c.stalled.Do(func() {
		c.mute.Store(true)
		c.log.Error(why, append([]any{"node", c.cfg.Node, "dir", c.cfg.DataDir}, args...)...)
		c.cfg.OnStall()
	})
}
