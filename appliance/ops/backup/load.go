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
	// replayTime is for the state of a starting node, which may show a restore that has ended.
	replayTime = 10 * time.Second
	loadWidth  = 4 // recordings that wait for the disks at a time
)

// finishRestore loads the voicemail that a restore has staged here. It tries until ctx ends.
func (k *Keeper) finishRestore(ctx context.Context) {
	defer func() {
		if k.unrestored {
			k.raise(alarm.RestoreUnfinished, "some voicemail of the backup was not loaded, see the log; repeat 'bellwether backup restore', or restart the node to accept the loss")
		} else {
			k.clear(alarm.RestoreUnfinished)
		}
	}()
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
	_, err := os.Stat(file)
	switch {
	case own && !errors.Is(err, fs.ErrNotExist):
		if err := k.load(ctx, file, KeyOf(st)); errors.Is(err, ErrDamaged) {
			return fmt.Errorf("%s is damaged; repeat 'bellwether backup restore'", file)
		} else if err != nil {
			return err
		}
		k.Log.Info("the restored voicemail is loaded")
		if err := k.endRestore(ctx); err != nil {
			return err
		}
	case own || node != "" && !member:
		if err := k.giveUp(ctx); err != nil {
			return err
		}
	}
	if st.ClusterID() == "" {
		return nil
	}
	return unstage(dataDir, "")
}

func (k *Keeper) endRestore(ctx context.Context) error {
	return k.Propose(ctx, state.Command{Set: &state.Set{Name: restoringSetting}})
}

// giveUp ends a restore whose staged file is gone.
func (k *Keeper) giveUp(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(replayTime):
	}
	node, _ := restoring(k.State())
	if node == "" {
		return nil
	}
	if err := k.endRestore(ctx); err != nil {
		return err
	}
	k.unrestored = true
	k.Log.Error("the rest of the restored voicemail is not loaded: the folder restore is gone", "of", node)
	return nil
}

// load adds the voicemail of a staged file to a store that is in use: first all that does not
// expire, so that PINs and attendants work soon, then the messages. It continues where it has
// stopped, so that what a user has deleted meanwhile does not return.
func (k *Keeper) load(ctx context.Context, file string, key Key) error {
	if _, err := k.Voicemail.Keys(ctx, "", 1); err != nil { // cheaper to repeat than reading the index
		return err
	}
	var open openFiles
	defer open.close()
	all, err := open.scan(ctx, file)
	if err != nil {
		return err
	}
	c, err := readContents(all, key)
	if err != nil {
		return err
	}
	progress := Progress(func(_ string, done, total int64) {
		k.raise(alarm.RestoreUnfinished, fmt.Sprintf("%d of %d MB of the restored voicemail are loaded", done>>20, megabytes(total)))
	})
	skipped := func(key string) {
		k.unrestored = true
		k.Log.Error("a restored recording is damaged, and is skipped", "of", key, "file", file)
	}
	l := loader{contents: c, to: k.Voicemail, skipped: skipped, progress: progress.begin(ctx, "loaded", 0), cursor: file + ".loaded"}
	for b := range c.audio {
		l.progress.total += int64(b.Size)
	}
	text, _ := smallfile.Read(l.cursor) // without it, the load begins anew
	l.done, _ = strconv.Atoi(string(text))
	l.saved = l.done
	defer l.saveCursor()
	return l.run(ctx)
}

func (l *loader) run(ctx context.Context) error {
	for _, expiring := range []bool{false, true} {
		if err := l.eachKey(func(s savedKey) error { return l.load(ctx, s, expiring) }); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) load(ctx context.Context, s savedKey, expiring bool) (err error) {
	parts := []savedKey{s}
	if l.route != nil {
		parts, err = l.route(s)
	}
	for i := 0; i < len(parts) && err == nil; i++ {
		err = l.step(ctx, parts[i], expiring)
	}
	return err
}

type loader struct {
	contents
	to       Store
	progress *meter
	skipped  func(key string)
	route    func(savedKey) ([]savedKey, error)                           // if not nil, says what is loaded of a key, and where
	stored   func(ctx context.Context, key string, all []kv.Record) error // if not nil, follows a change of a key

	cursor             string // the file with the number of steps that are done
	steps, done, saved int
	savedAt            time.Time
}

func (l *loader) saveCursor() {
	if l.saved != l.done && l.cursor != "" {
		_ = durable.WriteFile(l.cursor, []byte(strconv.Itoa(l.done)), 0o600) // at worst, steps are repeated
		l.saved, l.savedAt = l.done, time.Now()
	}
}

// step loads the records of a key that expire, or the others.
func (l *loader) step(ctx context.Context, s savedKey, expiring bool) error {
	due := func() []kv.Record {
		return slices.DeleteFunc(l.usable(s, time.Now()), func(r kv.Record) bool { return (r.TTL != 0) != expiring })
	}
	records := due()
	size := 0
	for _, ref := range mediaserver.Blobs(records) {
		size += ref.Size
	}
	if l.steps++; l.steps <= l.done || len(records) == 0 {
		l.progress.done += int64(size)
		return ctx.Err()
	}
	if err := l.writeAudio(ctx, s.Key, mediaserver.Blobs(records)); err != nil {
		return err
	}
	if err := l.put(ctx, s.Key, l.usable(s, time.Now()), due()); err != nil {
		return err
	}
	if l.done = l.steps; time.Since(l.savedAt) >= time.Second {
		l.saveCursor()
	}
	return l.progress.add(size)
}

// put stores records, which are some of all that the backup has of a key.
func (l *loader) put(ctx context.Context, key string, all, records []kv.Record) error {
	current, err := l.to.Get(ctx, key)
	if key, records = voicemail.ToRestore(key, records, all, current); err != nil || len(records) == 0 {
		return err
	}
	if err := l.to.Put(ctx, key, records...); err != nil || l.stored == nil || voicemail.IsSetAside(key) {
		return err
	}
	return l.stored(ctx, key, append(current, records...))
}

// writeAudio drops damaged recordings from the contents, so that their records are not usable.
func (l *loader) writeAudio(ctx context.Context, key string, refs []kv.Ref) error {
	writes, ctx := errgroup.WithContext(ctx)
	writes.SetLimit(loadWidth)
	for _, ref := range refs {
		o, ok := l.recording(ref.Blob)
		if !ok {
			continue
		}
		if err := ctx.Err(); err != nil {
			return cmp.Or(writes.Wait(), err)
		}
		if data, err := l.read(o); err == nil {
			writes.Go(func() error { return l.to.WriteBlob(ctx, ref.ID, data, ref.TTL) })
		} else {
			delete(l.audio, ref.Blob)
			l.skipped(key)
		}
	}
	return writes.Wait()
}
