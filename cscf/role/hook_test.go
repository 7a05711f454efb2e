package role

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAHookRunsOnlyWhileItIsWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wanted, running atomic.Bool
		var log bytes.Buffer
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan struct{})
		go func() {
			defer close(done)
			RunHook(ctx, slog.New(slog.NewTextHandler(&log, nil)), wanted.Load, func(ctx context.Context) error {
				running.Store(true)
				defer running.Store(false)
				<-ctx.Done()
				return ctx.Err()
			})
		}()
		for _, want := range []bool{false, true, false, true} {
			wanted.Store(want)
			time.Sleep(hookInterval)
			synctest.Wait()
			if got := running.Load(); got != want {
				t.Fatalf("running: got %v, want %v", got, want)
			}
		}
		cancel()
		<-done
		if running.Load() || log.Len() > 0 {
			t.Errorf("after RunHook: running %v, log %q; want neither", running.Load(), log.String())
		}
	})
}

func TestAFailingHookIsCalledAgainAndLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		ctx, cancel := context.WithTimeout(t.Context(), 3*hookInterval+hookInterval/2)
		defer cancel()
		calls := 0
		RunHook(ctx, slog.New(slog.NewTextHandler(&log, nil)), func() bool { return true }, func(context.Context) error {
			calls++
			return errors.New("address in use")
		})
		if lines := strings.Count(log.String(), "address in use"); calls != 4 || lines != 1 {
			t.Errorf("got %d calls and %d log lines, want 4 and 1", calls, lines)
		}
	})
}
