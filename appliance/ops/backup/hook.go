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
	"strings"
	"time"

	"bellwether/appliance/sys/hook"
	"bellwether/controller/monitor/alarm"
)

const (
	// An empty file ".NAME.uncopied" marks a backup that the hook has yet to copy.
	uncopiedSuffix = ".uncopied"

	firstHookRetry, lastHookRetry = time.Minute, 30 * time.Minute
)

func uncopiedMark(file string) string {
	return filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+uncopiedSuffix)
}

// SetHook sets the program that copies each backup, "" for none, and retries what has failed.
// It ends a run of another program.
func (k *Keeper) SetHook(program string) {
	changed := *k.hook.Swap(&program) != program
	if stop := k.stopHook.Load(); changed && stop != nil {
		(*stop)()
	}
	k.wakeHook()
}

func (k *Keeper) wakeHook() {
	select {
	case k.hookDue <- struct{}{}:
	default:
	}
}

// runHook has the marked backups copied, until ctx ends.
func (k *Keeper) runHook(ctx context.Context) {
	for wait := firstHookRetry; ; {
		var retry <-chan time.Time
		run, stop := context.WithCancel(ctx)
		k.stopHook.Store(&stop)
		if err := k.copyMarked(run); err == nil {
			k.clear(alarm.BackupHookFailed)
			wait = firstHookRetry
		} else if run.Err() == nil {
			k.Log.Error("copy a backup", "err", err)
			k.raise(alarm.BackupHookFailed, err.Error())
			retry, wait = time.After(wait), min(2*wait, lastHookRetry)
		}
		stop()
		select {
		case <-ctx.Done():
			return
		case <-k.hookDue:
		case <-retry:
		}
	}
}

// copyMarked runs the hook for each marked backup, the newest first.
func (k *Keeper) copyMarked(ctx context.Context) error {
	if err := k.lock(ctx); err != nil { // a mark is written before its backup
		return err
	}
	marks, _ := files(k.dir(), uncopiedSuffix) // making a backup says what is wrong
	k.unlock()
	var failed error
	for _, mark := range slices.Backward(marks) {
		err := k.copyOne(ctx, filepath.Join(k.dir(), strings.TrimSuffix(filepath.Base(mark)[1:], uncopiedSuffix)))
		if err == nil {
			err = os.Remove(mark)
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

// copyOne skips a backup that is gone, or that no longer restores by itself.
func (k *Keeper) copyOne(ctx context.Context, file string) error {
	k.copying.Store(&file)
	defer k.copying.Store(new(""))
	if err := k.lock(ctx); err != nil {
		return err
	}
	b, err := readListed(file)
	k.unlock()
	program := *k.hook.Load()
	if program == "" || errors.Is(err, fs.ErrNotExist) || b.Incremental {
		return nil
	}
	limit := time.Hour * time.Duration(1+b.Bytes>>30)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it did not end within %v", limit))
	defer cancel()
	if err := hook.Run(ctx, k.Config.Node.DataDir, program, file); err != nil {
		return fmt.Errorf("%s did not copy %s: %w", program, filepath.Base(file), err)
	}
	k.Log.Info("backup copied", "file", file, "hook", program)
	return nil
}
