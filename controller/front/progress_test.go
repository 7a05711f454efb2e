package front

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
)

// stuckCluster keeps whoever asks for the state, until it is released.
type stuckCluster struct {
	*cluster
	stuck   atomic.Bool
	release chan struct{}
}

func (c *stuckCluster) State() *state.State {
	if c.stuck.Load() {
		<-c.release
	}
	return c.cluster.State()
}

func TestAReaderThatHangsFailsTheProbe(t *testing.T) {
	simulate(t, func(t *testing.T) {
		cl := &stuckCluster{cluster: newCluster(t), release: make(chan struct{})}
		f := newFront(t, cl)
		passes := func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			f.Probe(ctx)
			return ctx.Err() == nil
		}
		if !passes() {
			t.Error("an idle front fails the probe")
		}
		phone, err := f.machine.BindUDP(netip.MustParseAddrPort("127.0.0.1:0"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = phone.Close() }()
		cl.stuck.Store(true)
		if _, err := phone.WriteToUDPAddrPort([]byte("\r\n\r\n"), f.places.now.Load().entries['p'][0].addr); err != nil {
			t.Error(err)
		}
		if time.Sleep(time.Second); passes() {
			t.Error("the probe passes a reader that hangs")
		}
		close(cl.release)
		if !passes() {
			t.Error("the probe fails though the reader has gone on")
		}
	})
}
