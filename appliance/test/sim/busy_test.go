//go:build !race || soak

package sim

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/eventrouter"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
)

// busy gives a worker process events that take virtual time, as calls do on a machine
// that is overloaded.
type busy struct {
	env atomic.Pointer[role.Env] // of the role that started last
}

// watch returns the kinds, which now tell b how to reach their event router.
func (b *busy) watch(kinds []role.Kind) []role.Kind {
	for i, k := range kinds {
		kinds[i].Start = func(env role.Env) (role.Role, error) {
			b.env.Store(&env)
			return k.Start(env)
		}
	}
	return kinds
}

// backlog queues events of calls in progress that take d together, however many
// executors there are, and returns when all have run.
func (b *busy) backlog(d time.Duration) {
	// A shard runs 16 events in its turn, so none is empty before the first round ends.
	const depth, events = 18, 18 * eventrouter.Shards
	var queued [eventrouter.Shards]int
	processor := make(chan struct{}, 1)
	var wg sync.WaitGroup
	wg.Add(events)
	for i, left := 0, events; left > 0; i++ {
		shard := eventrouter.Key(strconv.Itoa(i)) % eventrouter.Shards
		if queued[shard]++; queued[shard] > depth {
			continue
		}
		left--
		b.env.Load().Do(strconv.Itoa(i), func(*transaction.Layer, error) {
			defer wg.Done()
			processor <- struct{}{}
			time.Sleep(d / events)
			<-processor
		})
	}
	wg.Wait()
}
