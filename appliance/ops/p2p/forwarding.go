package p2p

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/pn"
)

// An ordinary node of version 0.2.0 forwarded without permission, and its ring may depend on that. Its
// settings have no Forward. It goes on until a whole ring has done without it for forwardingGrace.
const (
	forwardingGrace = 10 * time.Minute
	forwardingCheck = 10 * time.Second
)

// forwardAtJoin returns Forward of a new PN.
func (s Settings) forwardAtJoin() *bool {
	if !s.Ordinary {
		return nil
	}
	return new(s.Forward != nil && *s.Forward)
}

// attachForwarding has a PN follow Settings.Forward, until stop is called.
func (n Node) attachForwarding(s Settings, cfg *pn.Config) (stop func()) {
	var allowed atomic.Bool
	allowed.Store(s.Forward == nil || *s.Forward)
	cfg.Ring.MayForward = allowed.Load
	if s.Forward != nil || !s.Ordinary {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	serving := cfg.Serving
	cfg.Serving = func(p *pn.PN) {
		wg.Go(func() {
			awaitNoForwarding(ctx, p)
			if ctx.Err() == nil {
				allowed.Store(false)
				n.storeNoForwarding()
			}
		})
		serving(p)
	}
	return func() { cancel(); wg.Wait() }
}

// awaitNoForwarding returns at the end of the grace, or of ctx.
func awaitNoForwarding(ctx context.Context, p *pn.PN) {
	for needed := time.Now(); time.Since(needed) < forwardingGrace; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(forwardingCheck):
		}
		up, down := p.Peers.SuperNodes()
		if p.Peers.Ring.Links().Forwards || len(up) == 0 || len(down) > 0 {
			needed = time.Now()
		}
	}
}

// storeNoForwarding leaves a value that the operator has written meanwhile.
func (n Node) storeNoForwarding() {
	s, err := Load(n.Dir)
	if err == nil && s.Forward == nil {
		s.Forward = new(false)
		err = n.save(s)
	}
	if err != nil {
		n.Log.Warn("store that this PN does not forward", "err", err)
	}
}
