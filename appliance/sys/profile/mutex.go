package profile

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// watchers counts the mutex profiles that are being taken.
var watchers struct {
	sync.Mutex
	n int
}

// watchLocks has the runtime record each wait for a lock during d.
func watchLocks(ctx context.Context, d time.Duration) error {
	addWatchers(1)
	defer addWatchers(-1)
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func addWatchers(n int) {
	watchers.Lock()
	defer watchers.Unlock()
	watchers.n += n
	runtime.SetMutexProfileFraction(min(watchers.n, 1))
}
