package eventrouter

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Executors wake each other, so one that blocks must have woken the next.
func TestBlockedHandlersDelayNoOtherShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var done atomic.Int64
		r := New(Config{Floor: 8, Cap: 8}, func(_ int, blocks bool) {
			if blocks {
				<-release
			}
			done.Add(1)
		})
		defer r.Close()
		defer close(release)
		synctest.Wait()
		r.mu.Lock() // the batch is complete before any executor runs
		for shard := range Shards {
			r.push(&r.shards[shard], Dialog, shard%100 == 0 && shard < 700)
		}
		woken := 8 - len(r.idle)
		r.mu.Unlock()
		if synctest.Wait(); done.Load() != Shards-7 || woken != 1 {
			t.Errorf("%d events ran, want %d; the batch woke %d executors at once, want 1", done.Load(), Shards-7, woken)
		}
	})
}
