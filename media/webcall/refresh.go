package webcall

import (
	"sync"
	"time"
)

// refresher lets any number of visitors share one query. The zero value has made none.
type refresher struct {
	mu      sync.Mutex
	running bool
	began   time.Time
	done    chan struct{}
}

// await starts refresh, unless one is running or began within maxAge. It waits until that
// one has ended or has run for limit, and reports whether it has ended.
func (r *refresher) await(maxAge, limit time.Duration, refresh func()) bool {
	r.mu.Lock()
	if !r.running && time.Since(r.began) >= maxAge {
		r.running, r.began, r.done = true, time.Now(), make(chan struct{})
		go func() {
			refresh()
			r.mu.Lock()
			defer r.mu.Unlock()
			r.running = false
			close(r.done)
		}()
	}
	running, done, deadline := r.running, r.done, r.began.Add(limit)
	r.mu.Unlock()
	if !running {
		return true
	}
	select {
	case <-done:
		return true
	case <-time.After(time.Until(deadline)):
		return false
	}
}
