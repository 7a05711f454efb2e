package workerproc

import (
	"context"
	"fmt"
	"path/filepath"

	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/diskspace"
)

// spaceReport is rpc.LoadMsg's DiskLow and DiskFull.
type spaceReport struct{ low, full string }

// watchSpace moves the journal off a full disk and back, until ctx ends.
func (p *Process) watchSpace(ctx context.Context) {
	dir, level := filepath.Join(p.cfg.Node.DataDir, "store"), diskspace.OK
	for {
		var report spaceReport
		usage := diskspace.Of(p.machine, dir)
		if level = usage.Level(level); level != diskspace.OK {
			report.low = usage.String()
		}
		if j := p.store.Stats(); j.Overflowed {
			report.full = fmt.Sprintf("%v, and the journal needs %d MB", usage, j.SpaceNeeded()>>20+1)
		}
		p.space.Store(&report)
		p.store.CheckSpace()
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(reportEvery):
		}
	}
}

// DiskFull reports whether records are acknowledged without the disk. Voicemail finds it by a
// type assertion.
func (s fencedStore) DiskFull() bool { return s.e.p.store.Stats().Overflowed }

// canLeaveFullDisk reports whether a group's standby has room, and the controllers can still
// commit: a leader with a full disk grants leases, too.
func (p *Process) canLeaveFullDisk(ctx context.Context, group uint32) bool {
	if p.store.StandbyFull(group) {
		return false
	}
	_, err := p.proposeBatch(ctx, nil)
	return err == nil
}
