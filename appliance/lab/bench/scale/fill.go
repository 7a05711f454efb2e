package scale

import (
	"context"
	"errors"
	"runtime"
	"sync"

	"bellwether/controller/state"
)

// provision makes a cluster state and adds subscribers, as an import does.
func provision(ctx context.Context, users int) (*state.State, error) {
	st, err := newState()
	if err != nil {
		return nil, err
	}
	for from := 0; from < users && ctx.Err() == nil; from += state.MaxSubscribers {
		cmd := state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: subscribers(from, min(from+state.MaxSubscribers, users))}}
		next, results := st.Apply(st.Index()+1, []state.Command{cmd})
		if err := results[0].Check(); err != nil {
			return nil, err
		}
		st = next
	}
	return st, ctx.Err()
}

// fill registers users, by a lane for each processor. registered hears how many
// more are.
func (c *cluster) fill(ctx context.Context, users int, registered func(n int)) error {
	lanes := runtime.GOMAXPROCS(0)
	errs := make([]error, lanes)
	var wg sync.WaitGroup
	for i := range lanes {
		wg.Go(func() { errs[i] = newLane(c).register(ctx, users*i/lanes, users*(i+1)/lanes, registered) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
