package control

import "context"

// interruptForKeys cancels a poll when the gateway has keys to store. The polls of the many guests
// go on unless their own sessions have changed. Until stop returns, the follower must not be used.
func (f *follower) interruptForKeys(keyed <-chan struct{}, cancel context.CancelFunc) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-keyed:
			case <-stopping:
				return
			}
			if keyed = f.Gateway.Keyed(); f.host == 0 || len(f.unacknowledged()) > 0 {
				cancel()
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}
