package workerproc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
)

// What is acknowledged from memory is lost with the power, and the journal then looks complete.
// A mark on the disk tells the next process. It is overwritten in place, so it needs no space.

const (
	markName = "memory.mark"
	markSize = 4096 // one block
)

// memoryMark says that groups are served from memory. The zero value says that none is.
type memoryMark struct {
	Since time.Time `json:"since"` // when the journal was last seen on its disk
	Seq   uint64    `json:"seq"`   // of the journal; a later start that has less has lost writes
	// Alone says that a group had no standby in sync. Otherwise the writes are lost only if this
	// node goes on in one of Epochs, in place of the standby.
	Alone  bool                     `json:"alone,omitempty"`
	Epochs map[state.GroupID]uint64 `json:"epochs,omitempty"`
}

// lost reports whether no standby has made up for the writes that a restarted journal lacks.
func (m memoryMark) lost(served map[state.GroupID]uint64) bool {
	for group, epoch := range served {
		if m.Epochs[group] == epoch {
			return true
		}
	}
	return m.Alone
}

// servedEpochs returns the groups with records that are served here, and whether one has no standby in sync.
func (p *Process) servedEpochs() (epochs map[state.GroupID]uint64, alone bool) {
	epochs = map[state.GroupID]uint64{}
	for id, e := range *p.engines.Load() {
		if g, _ := p.State().Group(id); g.Kind.Is(state.Replicated) {
			epochs[id], alone = e.epoch.Load(), alone || !g.Synced
		}
	}
	return epochs, alone
}

// watchGap keeps the mark until ctx ends, and reports the loss that the last process's mark shows.
func (p *Process) watchGap(ctx context.Context) {
	path := filepath.Join(p.cfg.Node.DataDir, "store", markName)
	var mark, suspected memoryMark
	text, _ := smallfile.Read(path)
	stored := json.Unmarshal(text, &mark) == nil
	if mark.Seq > p.store.Recovery().LastSeq {
		suspected = mark
	}
	since, rewrites := cmp.Or(mark.Since, p.began), 0
	for {
		epochs, alone := p.servedEpochs()
		if suspected.lost(epochs) {
			p.store.NoteLoss(fmt.Sprintf("it stopped while it served from memory, so call records, voice messages and registrations from %s to %s UTC are missing",
				suspected.Since.UTC().Format(time.DateTime), p.began.UTC().Format(time.DateTime)))
			suspected = memoryMark{}
		}
		var next memoryMark
		switch j := p.store.Stats(); {
		case !j.Overflowed:
			since, rewrites = time.Now(), 0
		case len(epochs) == 0:
			next = mark
		default:
			next = memoryMark{Since: since, Seq: j.Seq, Alone: alone, Epochs: epochs}
		}
		// The first seq may be that of the disk. Any later one is beyond it.
		changed := next.Alone != mark.Alone || !maps.Equal(next.Epochs, mark.Epochs) || next.Seq != mark.Seq && rewrites < 2
		if changed || !stored {
			if stored = writeMark(path, next) == nil; stored && next.Seq != mark.Seq { // else again at the next turn
				rewrites++
			}
			mark = next
		}
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(reportEvery):
		}
	}
}

func writeMark(path string, m memoryMark) error {
	text, err := json.Marshal(m)
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(text, bytes.Repeat([]byte{' '}, max(0, markSize-len(text)))...))
	return cmp.Or(err, f.Sync(), f.Close())
}
