package pnadmin

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// writeWidths are how many subscribers are written at a time. A write takes some round trips, so
// a WAN needs many; at a slow PN they would wait longer than the ring's timeout.
var writeWidths = [...]int{512, 32, 2}

// inParallel calls fn for each item, and counts those that have succeeded. After a failure it goes
// on with the next width, and stops after the last. fn must be idempotent.
func inParallel[T any](ctx context.Context, items []T, fn func(T) error) (done int, err error) {
	succeeded := make([]bool, len(items))
	for _, width := range writeWidths {
		if err != nil && len(items) <= width { // it was not the load
			continue
		}
		calls, running := errgroup.WithContext(ctx)
		calls.SetLimit(width)
		for i, item := range items {
			if !succeeded[i] && running.Err() == nil {
				calls.Go(func() error {
					err := fn(item)
					succeeded[i] = err == nil
					return err
				})
			}
		}
		if err = calls.Wait(); err == nil {
			break
		}
	}
	for _, ok := range succeeded {
		if ok {
			done++
		}
	}
	if err == nil && done < len(items) {
		err = ctx.Err()
	}
	return done, err
}
