package pn

import (
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// keepDelay lets the holders of a new recording store it, and gathers changes.
const keepDelay = time.Second

// keepInterval is how often the kept audio is checked while no record changes.
const keepInterval = 10 * time.Minute

// keepAudio keeps the messages, greetings and prompts of this PN's copies on its disk.
func (a *ringAudio) keepAudio() {
	changed := make(chan struct{}, 1)
	a.WatchShared(func(key string) {
		if slices.ContainsFunc(a.ring.Copy(key).Records, func(r chord.Record) bool { return kv.Listed(r.Name) }) {
			signal(changed)
		}
	})
	for retry := keepRetry; sleep(a.ctx, keepDelay); {
		var blobs []kv.Blob
		for _, key := range a.ring.Kept() {
			records, _ := a.copyOf(key)
			for _, ref := range mediaserver.Blobs(records) {
				blobs = append(blobs, ref.Blob)
			}
		}
		pause := keepInterval
		if a.store.Keep(a.ctx, blobs) > 0 {
			pause, retry = retry, min(2*retry, auditInterval)
		} else {
			retry = keepRetry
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
func (a *ringAudio) spreadAudio() {
	var since time.Time // zero: also before this run
	for due := true; sleep(a.ctx, keepRetry); {
		if a.alone() {
			due = true
			continue
		}
		within := time.Duration(0)
		if !since.IsZero() {
			within = time.Since(since) + keepRetry
		}
		began := time.Now()
		if !due || !a.ring.Status().Ordinary || a.node.HandOver(a.ctx, within) == nil {
			due, since = false, began
		}
	}
}

func (a *ringAudio) alone() bool { return a.serving.Load() && a.ring.Copy("").CutOff }

// isForEveryPN reports whether a record bears on shareAttendant.
func isForEveryPN(r kv.Record) bool {
	return strings.HasPrefix(r.Name, attendant.Prefix) || r.Name == kv.OptionsName || isNamed(r.Name, voicemail.MembersName)
}

// shareAttendant has every PN keep a key while that has an attendant, a team's mailbox or the
// media server's options. records are all of the key.
func (p *PN) shareAttendant(ctx context.Context, key string, records []kv.Record) error {
	switch {
	case attendant.Exists(records), key == options.Key, voicemail.MembersOf(records) != nil:
		return p.share(ctx, key)
	case !p.isShared(key) || !strings.HasPrefix(key, "sip:"):
		return nil
	}
	if err := p.putKept(ctx, indexKey, kv.Record{Name: indexPrefix + key}); err != nil {
		return err
	}
	var keepers []kv.Record
	for _, r := range records {
		if chord.IsKeeper(r.Name) && r.TTL == 0 {
			keepers = append(keepers, kv.Record{Name: r.Name})
		}
	}
	return p.Put(ctx, key, keepers...)
}
