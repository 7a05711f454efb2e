package virtual

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"strings"
	"syscall"
	"time"

	"bellwether/controller/machine/diskspace"
)

// syncTime is what a sync takes on a healthy disk.
const syncTime = time.Millisecond

// DiskFault is what is wrong with the disk of a directory; the zero value is nothing.
type DiskFault struct {
	Low      bool // 100 MB are free
	Full     bool
	Reserve  bool          // with Full: the Raft log still has preallocated space
	Failing  bool          // writes and syncs fail with EIO
	Stalled  bool          // writes and syncs wait
	SyncTime time.Duration // 0: 1 ms
}

// disk holds files that are written only at their end, by path.
type disk struct {
	files   map[string]*inode
	durable map[string]*inode // as of the last sync of each directory
	faults  map[string]DiskFault
	locks   map[string]*Process
}

type inode struct {
	data   []byte
	synced int // bytes
}

func newDisk() disk {
	return disk{files: map[string]*inode{}, durable: map[string]*inode{}, faults: map[string]DiskFault{}, locks: map[string]*Process{}}
}

// loseUnsynced is a power cut. Of the bytes that were not synced, half of the files
// keep none and the others a random prefix.
func (d *disk) loseUnsynced(random *rand.Rand) {
	maps.DeleteFunc(d.durable, func(name string, _ *inode) bool { return strings.Contains(name, "/journal.overflow/") }) // a tmpfs
	d.files = maps.Clone(d.durable)
	for _, f := range d.files {
		f.synced += random.IntN(2) * random.IntN(len(f.data)-f.synced+1)
		f.data = f.data[:f.synced]
	}
}

// SetDisk gives the disk of a directory a fault, in place of the one that it has.
func (h *Host) SetDisk(dir string, f DiskFault) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.disk.faults[dir] = f
	for p := range h.processes {
		p.changed.Broadcast()
	}
}

// read runs fn under the lock. A frozen process is not held up here: its timers run,
// and would take the disk for stalled.
func (p *Process) read(fn func(*disk) error) error {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if p.ended {
		return errEnded
	}
	return fn(&p.host.disk)
}

// write is read once the disk of dir is not stalled.
func (p *Process) write(dir string, fn func(*disk) error) error {
	return p.read(func(d *disk) error {
		for d.faults[dir].Stalled {
			if p.changed.Wait(); p.ended {
				return errEnded
			}
		}
		if d.faults[dir].Failing {
			return syscall.EIO
		}
		return fn(d)
	})
}

// sync is write after the time of a sync.
func (p *Process) sync(dir string, fn func(*disk) error) error {
	p.net.mu.Lock()
	d := cmp.Or(p.host.disk.faults[dir].SyncTime, syncTime)
	p.net.mu.Unlock()
	if err := p.sleep(p.ctx, d); err != nil {
		return err
	}
	return p.write(dir, fn)
}

func (d *disk) room(dir string) error {
	if d.faults[dir].Full {
		return syscall.ENOSPC
	}
	return nil
}

// AwaitDisk implements machine.Virtual.
func (p *Process) AwaitDisk(dir string) error {
	return p.sync(dir, func(d *disk) error {
		if d.faults[dir].Reserve {
			return nil
		}
		return d.room(dir)
	})
}

// DiskUsage is what diskspace.Of returns.
func (p *Process) DiskUsage(dir string) diskspace.Usage {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	u := diskspace.Usage{Bytes: 1 << 40, FreeBytes: 1 << 40}
	if f := p.host.disk.faults[dir]; f.Full {
		u.FreeBytes = 0
	} else if f.Low {
		u.FreeBytes = 100 << 20
	}
	return u
}
