package overlay

import (
	"context"
	"iter"
	"sync"
)

// byAnswer greets addresses all at once, and yields each with the result as that comes. A peer that
// is cut off so waits for one timeout, and not for one of each peer.
func (o *Overlay) byAnswer(ctx context.Context, addresses []string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		type answer struct {
			address string
			err     error
		}
		ctx, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		answers := make(chan answer, len(addresses))
		for _, address := range addresses {
			wg.Go(func() {
				_, err := o.greet(ctx, address, false)
				answers <- answer{address, err}
			})
		}
		for range addresses {
			if a := <-answers; !yield(a.address, a.err) {
				return
			}
		}
	}
}

// inTurn yields addresses in their order, without trying them.
func inTurn(addresses []string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, address := range addresses {
			if !yield(address, nil) {
				return
			}
		}
	}
}
