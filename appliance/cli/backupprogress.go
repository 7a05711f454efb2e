package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
)

// backupProgressFrom is the number of bytes from which a step shows its progress.
const backupProgressFrom = 32 << 20

// backupProgress returns a function that prints a line for each tenth of a step.
func (a *app) backupProgress() backup.Progress {
	tenths := map[string]int64{}
	return func(step string, done, total int64) {
		if !a.json && total >= backupProgressFrom && 10*done/total > tenths[step] {
			tenths[step] = 10 * done / total
			_, _ = fmt.Fprintf(a.err, "%s %d of %d MB\n", step, done>>20, total>>20)
		}
	}
}

// watchBackup has the node write a backup, and shows its progress. It waits as long as the node answers.
func (a *app) watchBackup(ctx context.Context, c *api.Client, file string) (api.Backup, error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wg.Go(func() {
		for show, tick := a.backupProgress(), time.Tick(500*time.Millisecond); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			silent := time.AfterFunc(moveIn, func() { cancel(late(context.DeadlineExceeded, moveIn)) })
			p, _ := c.BackupProgress(ctx) // an earlier release reports none
			silent.Stop()
			show("written", p.Done, p.Total)
		}
	})
	b, err := c.Backup(ctx, file)
	if cause, ok := context.Cause(ctx).(*api.Error); ok {
		err = cause
	}
	return b, err
}
