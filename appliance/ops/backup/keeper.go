package backup

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/durable"
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

const checkEvery = 10 * time.Minute

// Host is what a Keeper needs of its node.
type Host struct {
	Config      *config.Config
	Version     string
	Log         *slog.Logger
	Disk        Disk
	State       func() *state.State
	Propose     func(context.Context, state.Command) error
	Voicemail   Store
	CallRecords func(context.Context) CallRecords
	// Ring takes the place of State and Propose at a PN, whose Config has only a name, a directory and a hook.
	Ring func(context.Context) Ring
	// Nightly says whether a PN makes nightly backups now.
	Nightly func() bool
}

// Keeper makes the backups of a running node, one at a time. It also runs the hook, and
// finishes a restore.
type Keeper struct {
	Host
	busy          chan struct{} // held while the backups change
	hookDue       chan struct{}
	hook, copying atomic.Pointer[string] // the program, and the file that it is given
	progress      atomic.Pointer[api.BackupProgress]
	stopHook      atomic.Pointer[context.CancelFunc]
	unrestored    bool // a load has left something out; only for finishRestore

	mu     sync.Mutex
	alarms map[string]api.Alarm
}

// NewKeeper removes what an interrupted backup has left.
func NewKeeper(h Host) *Keeper {
	k := &Keeper{Host: h, busy: make(chan struct{}, 1), hookDue: make(chan struct{}, 1), alarms: map[string]api.Alarm{}}
	k.hook.Store(new(h.Config.Backup.Hook))
	k.copying.Store(new(""))
	k.removeTemp()
	if all, _ := List(k.dir()); len(all) > 0 { // making one says what is wrong
		if last := all[len(all)-1]; last.Format == Format && strings.HasSuffix(last.File, Nightly+".tar") {
			k.judge(last.Manifest)
		}
	}
	return k
}

func (k *Keeper) dir() string { return Dir(k.Config.Node.DataDir) }

func (k *Keeper) removeTemp() {
	if err := durable.RemoveTemp(k.dir()); err != nil {
		k.Log.Warn("remove an unfinished backup", "err", err)
	}
}

func (k *Keeper) lock(ctx context.Context) error {
	select {
	case k.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (k *Keeper) unlock() { <-k.busy }

// Run works until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { k.runHook(ctx) })
	nightly := k.Nightly
	if k.Ring == nil {
		nightly = func() bool { return k.State().ClusterID() != "" }
		wg.Go(func() {
			k.finishRestore(ctx)
			regularly(ctx, func() { k.finishRestore(ctx) })
		})
	}
	regularly(ctx, func() {
		if nightly() && Due(k.Config, time.Now()) {
			_ = k.Automatic(ctx, Nightly) // an alarm tells, and it stays due
		}
	})
}

func regularly(ctx context.Context, fn func()) {
	for tick := time.Tick(checkEvery); ; fn() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// Create makes a backup for an operator, and returns its name. Without a file it is one of the
// node's own, which the hook copies.
func (k *Keeper) Create(ctx context.Context, file string) (string, Manifest, error) {
	if err := k.lock(ctx); err != nil {
		return file, Manifest{}, err
	}
	defer k.unlock()
	own := file == ""
	if own {
		file = Name(k.Config, "", time.Now())
	}
	m, err := k.write(ctx, file, own, Source{})
	return file, m, err
}

// Automatic makes a backup that nobody has asked for, and prunes those of its occasion.
func (k *Keeper) Automatic(ctx context.Context, occasion string) error {
	if err := k.lock(ctx); err != nil {
		return err
	}
	defer k.unlock()
	k.removeTemp()
	var previous Listed
	all, _ := listOf(k.dir(), occasion)
	for _, b := range all {
		if len(b.Contents.Lacks) == 0 || b.Bytes > previous.Bytes {
			previous = b
		}
	}
	// A third of the room: the next backup is written beside this one, and the node needs space too.
	room := k.Disk.room(k.Config.Node.DataDir)
	file := Name(k.Config, occasion, time.Now())
	m, err := k.write(ctx, file, true, Source{Previous: previous.File, Limit: 1 + min((room+previous.Bytes)/3, room/2)})
	if err == nil {
		if occasion == Nightly {
			k.judge(m)
		}
		if err = prune(ctx, k.Disk, occasion, file, *k.copying.Load()); err != nil {
			err = fmt.Errorf("prune the earlier backups: %w", err)
		}
	}
	if err != nil && ctx.Err() == nil {
		k.Log.Error("make a backup", "occasion", occasion, "err", err)
		k.raise(alarm.BackupFailed, err.Error())
	}
	return err
}

func (k *Keeper) write(ctx context.Context, file string, own bool, src Source) (Manifest, error) {
	if own && *k.hook.Load() != "" {
		defer k.wakeHook() // which also removes the mark of a backup that has failed
		if err := cmp.Or(os.MkdirAll(k.dir(), 0o750), durable.WriteFile(uncopiedMark(file), nil, 0o600)); err != nil {
			return Manifest{}, fmt.Errorf("create a backup: %w", err)
		}
	}
	src.CallRecords, src.Disk = k.CallRecords(ctx), k.Disk
	src.Progress = func(_ string, done, total int64) { k.progress.Store(&api.BackupProgress{Done: done, Total: total}) }
	defer k.progress.Store(nil)
	create := k.createOfCluster
	if k.Ring != nil {
		create = k.createOfRing
	}
	m, err := create(ctx, file, src)
	if err != nil {
		return m, err
	}
	if k.clear(alarm.BackupFailed); len(m.Contents.Lacks) == 0 {
		k.clear(alarm.BackupIncomplete)
	} else {
		k.Log.Warn("the backup is incomplete", "file", file, "lacks", strings.Join(m.Contents.Lacks, "; "))
	}
	return m, nil
}

func (k *Keeper) createOfCluster(ctx context.Context, file string, src Source) (Manifest, error) {
	st := k.State()
	if _, ok := st.VoicemailGroup(); ok {
		src.Voicemail = k.Voicemail
	}
	if node, _ := restoring(st); node != "" {
		src.Lacks = []string{"voicemail that node " + node + " has yet to load after a restore"}
	}
	return Create(ctx, file, k.Config, k.Version, st, time.Now(), src)
}

// judge raises an alarm for an incomplete nightly backup. A witness may be too small for the audio,
// which matters only if its backups are copied.
func (k *Keeper) judge(m Manifest) {
	if len(m.Contents.Lacks) > 0 && (m.Ring || !k.Config.Witness() || *k.hook.Load() != "") {
		k.raise(alarm.BackupIncomplete, "the nightly backup lacks "+strings.Join(m.Contents.Lacks, "; "))
	}
}

// Progress describes the backup that is being written.
func (k *Keeper) Progress() api.BackupProgress {
	return *cmp.Or(k.progress.Load(), &api.BackupProgress{})
}

// Alarms returns the alarms that hold now.
func (k *Keeper) Alarms() []api.Alarm {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.SortedFunc(maps.Values(k.alarms), func(a, b api.Alarm) int { return cmp.Compare(a.Code, b.Code) })
}

func (k *Keeper) raise(d alarm.Definition, text string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	node := k.Config.Node.Name
	k.alarms[d.Code] = d.Alarm(node, node, "node "+node+": "+text)
}

func (k *Keeper) clear(d alarm.Definition) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.alarms, d.Code)
}
