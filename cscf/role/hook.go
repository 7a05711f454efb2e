package role

import (
	"context"
	"log/slog"
	"time"
)

// hookInterval is how often RunHook checks whether a hook is wanted, and so the
// delay before a hook that returned is called again.
const hookInterval = 250 * time.Millisecond

// RunHook runs a [Kind.Serve] or [Kind.Front] hook for as long as wanted returns
// true, so that a kind without workers opens no port. A hook that returns early is
// called again, and its error is logged unless it repeats the previous one. RunHook
// returns when ctx has ended and the hook has returned.
func RunHook(ctx context.Context, log *slog.Logger, wanted func() bool, hook func(context.Context) error) {
	tick := time.NewTicker(hookInterval)
	defer tick.Stop()
	logged := ""
	for ctx.Err() == nil {
		if wanted() {
			if err := runWhile(ctx, tick.C, wanted, hook); err == nil {
				logged = ""
			} else if err.Error() != logged {
				logged = err.Error()
				log.Error("run the listeners of a worker kind; retrying", "err", err)
			}
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// runWhile calls hook once and cancels it when wanted returns false. The error of
// a hook that was cancelled is dropped.
func runWhile(ctx context.Context, tick <-chan time.Time, wanted func() bool, hook func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- hook(ctx) }()
	for {
		select {
		case err := <-done:
			if ctx.Err() != nil {
				return nil
			}
			return err
		case <-tick:
			if !wanted() {
				cancel()
			}
		}
	}
}
