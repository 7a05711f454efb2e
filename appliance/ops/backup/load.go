package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

const (
	loadRetry = time.Second
	loadWidth = 4 // recordings that wait for the disks at a time
)

// finishRestore loads the voicemail that a restore has staged here. It tries until ctx ends.
func (k *Keeper) finishRestore(ctx context.Context) {
	defer k.clear(alarm.RestoreUnfinished)
	for said := ""; ; {
		err := k.loadStaged(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != said {
			said = err.Error()
			k.Log.Warn("load the restored voicemail; retrying", "err", err)
		}
		k.raise(alarm.RestoreUnfinished, "the restored voicemail is waiting: "+said)
		select {
		case <-ctx.Done():
		case <-time.After(loadRetry):
		}
	}
}

func (k *Keeper) loadStaged(ctx context.Context) error {
	st, dataDir := k.State(), k.Config.Node.DataDir
	node, name := restoring(st)
	_, member := st.Node(node)
	own, file := node == k.Config.Node.Name, filepath.Join(stageDir(dataDir), name)
	if _, err := os.Stat(file); own && !errors.Is(err, fs.ErrNotExist) {
		err := load(ctx, file, KeyOf(st), k.Voicemail, func(_ string, done, total int64) {
			k.raise(alarm.RestoreUnfinished, fmt.Sprintf("%d of %d MB of the restored voicemail are loaded", done>>20, megabytes(total)))
		})
		if err != nil {
			return err
		}
		k.Log.Info("the restored voicemail is loaded")
	}
	if own || node != "" && !member {
		if err := k.Propose(ctx, state.Command{Set: &state.Set{Name: restoringSetting}}); err != nil {
			return err
		}
	}
	if st.ClusterID() == "" {
		return nil
	}
	return unstage(dataDir, "")
}

// load adds the voicemail of a staged file to a store that is in use: first all that does not
// expire, so that PINs and attendants work soon, then the messages. It continues where it has
// stopped, so that what a user has deleted meanwhile does not return.
func load(ctx context.Context, file string, key Key, to Store, progress Progress) error {
	if _, err := to.Keys(ctx, "", 1); err != nil { // cheaper to repeat than reading the index
		return err
	}
	var open openFiles
	defer open.close()
	all, err := open.scan(file)
	if err != nil {
		return err
	}
	c, err := readContents(all, key)
	if err != nil {
		return err
	}
	l := loader{contents: c, to: to, progress: progress.begin(ctx, "loaded", 0), cursor: file + ".loaded"}
	for b := range c.audio {
		l.progress.total += int64(b.Size)
	}
	text, _ := smallfile.Read(l.cursor) // without it, the load begins anew
	l.done, _ = strconv.Atoi(string(text))
	l.saved = l.done
	defer l.saveCursor()
	for _, expiring := range []bool{false, true} {
		if err := eachLine(&c, voicemailName, func(s savedKey) error { return l.step(ctx, s, expiring) }); err != nil {
			return err
		}
	}
	return nil
}

type loader struct {
	contents
	to       Store
	progress *meter

	cursor             string // the file with the number of steps that are done
	steps, done, saved int
	savedAt            time.Time
}

func (l *loader) saveCursor() {
	if l.saved != l.done {
		_ = durable.WriteFile(l.cursor, []byte(strconv.Itoa(l.done)), 0o600) // at worst, steps are repeated
		l.saved, l.savedAt = l.done, time.Now()
	}
}

// step loads the records of a key that expire, or the others.
func (l *loader) step(ctx context.Context, s savedKey, expiring bool) error {
	all := l.usable(s, time.Now())
	records := slices.DeleteFunc(slices.Clone(all), func(r kv.Record) bool { return (r.TTL != 0) != expiring })
	size := 0
	for _, ref := range mediaserver.Blobs(records) {
		size += ref.Size
	}
	if l.steps++; l.steps <= l.done || len(records) == 0 {
		l.progress.done += int64(size)
		return ctx.Err()
	}
	if err := l.put(ctx, s.Key, all, records); err != nil {
		return err
	}
	if l.done = l.steps; time.Since(l.savedAt) >= time.Second {
		l.saveCursor()
	}
	return l.progress.add(size)
}

// put stores records, which are some of all that the backup has of a key.
func (l *loader) put(ctx context.Context, key string, all, records []kv.Record) error {
	if err := l.writeAudio(ctx, mediaserver.Blobs(records)); err != nil {
		return err
	}
	current, err := l.to.Get(ctx, key)
	if key, records = voicemail.ToRestore(key, records, all, current); err != nil || len(records) == 0 {
		return err
	}
	return l.to.Put(ctx, key, records...)
}

func (l *loader) writeAudio(ctx context.Context, refs []kv.Ref) error {
	writes, ctx := errgroup.WithContext(ctx)
	writes.SetLimit(loadWidth)
	for _, ref := range refs {
		if o, ok := l.recording(ref.Blob); ok {
			writes.Go(func() error {
				data, err := l.read(o)
				if err = cmp.Or(ctx.Err(), err); err != nil {
					return err
				}
				return l.to.WriteBlob(ctx, ref.ID, data, ref.TTL)
			})
		}
	}
	return writes.Wait()
}
