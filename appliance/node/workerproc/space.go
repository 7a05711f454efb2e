package workerproc

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	"bellwether/controller/fitness"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/diskspace"
	"bellwether/ha"
)

// watchDisk moves the journal off a disk that is full, fails or stalls, and back, and tells
// p.fitness, until ctx ends.
func (p *Process) watchDisk(ctx context.Context) {
	var usage atomic.Pointer[diskspace.Usage]
	usage.Store(new(diskspace.Usage))
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { // this one may wait for the disk
		for ctx.Err() == nil {
			usage.Store(new(diskspace.Of(p.machine, filepath.Join(p.cfg.Node.DataDir, "store"))))
			p.store.CheckSpace()
			select {
			case <-ctx.Done():
			case <-cadence.After(reportEvery):
			}
		}
	})
	for level := diskspace.OK; ctx.Err() == nil; {
		u, disk := usage.Load(), p.store.WatchDisk()
		level = u.Level(level)
		r := fitness.DiskReading{Low: level != diskspace.OK, Usage: u.String(), SyncTime: disk.SyncTime}
		if disk.Left != nil {
			r.Effects = fitness.InMemory
		}
		switch {
		case diskspace.Exhausted(disk.Left):
			r.Full, r.Usage = true, fmt.Sprintf("%v, and the journal needs %d MB", u, p.store.Stats().SpaceNeeded()>>20+1)
		case errors.Is(disk.Left, ha.ErrStalled):
			r.Stalled = true
		default:
			r.Err = disk.Left
		}
		p.diskLow.Store(r.Low || disk.Left != nil)
		p.fitness.Observe(p.machine.Now(), r)
		select {
		case <-ctx.Done():
		case <-cadence.After(ha.WatchEvery):
		}
	}
}

// DiskFull reports whether records are acknowledged without the disk. Voicemail finds it by a
// type assertion.
func (s fencedStore) DiskFull() bool { return s.e.p.store.Stats().Overflowed }
