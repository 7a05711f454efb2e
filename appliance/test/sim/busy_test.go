package sim

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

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
	const events = 2000
	processor := make(chan struct{}, 1)
	var wg sync.WaitGroup
	wg.Add(events)
	for i := range events {
		b.env.Load().Do(strconv.Itoa(i), func(*transaction.Layer, error) {
			defer wg.Done()
			processor <- struct{}{}
			time.Sleep(d / events)
			<-processor
		})
	}
	wg.Wait()
}
