package audio

import (
	"slices"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn/directory"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

// keepDelay lets the holders of a new recording store it, and gathers changes.
const keepDelay = time.Second

// keepInterval is how often the kept audio is checked while no record changes.
const keepInterval = 10 * time.Minute

// keepAudio keeps the messages, greetings and prompts of this PN's copies on its disk.
func (a *Audio) keepAudio() {
	changed := make(chan struct{}, 1)
	a.dir.WatchShared(func(key string) {
		if slices.ContainsFunc(a.peers.Ring.Copy(key).Records, func(r chord.Record) bool { return kv.Listed(r.Name) }) {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	})
	for retry := directory.KeepRetry; cadence.Sleep(a.ctx, keepDelay); {
		var blobs []kv.Blob
		for _, key := range a.peers.Ring.Kept() {
			records, _ := a.dir.CopyOf(key)
			for _, ref := range mediaserver.Blobs(records) {
				blobs = append(blobs, ref.Blob)
			}
		}
		pause := keepInterval
		if a.Store.Keep(a.ctx, blobs) > 0 {
			pause, retry = retry, min(2*retry, directory.AuditInterval)
		} else {
			retry = directory.KeepRetry
		}
		select {
		case <-a.ctx.Done():
		case <-changed:
		case <-time.After(pause):
		}
	}
}

// spreadAudio gives the holders what an ordinary node has recorded alone. They would not find it
// here, as they do at a super node.
func (a *Audio) spreadAudio() {
	var since time.Time // zero: also before this run
	for due := true; cadence.Sleep(a.ctx, directory.KeepRetry); {
		if a.alone() {
			due = true
			continue
		}
		within := time.Duration(0)
		if !since.IsZero() {
			within = time.Since(since) + directory.KeepRetry
		}
		began := time.Now()
		if !due || !a.peers.Ring.Status().Ordinary || a.Node.HandOver(a.ctx, within) == nil {
			due, since = false, began
		}
	}
}

func (a *Audio) alone() bool { return a.peers.Serving.Load() && a.peers.Ring.Copy("").CutOff }
