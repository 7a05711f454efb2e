package pn

import "context"

// probe is a machine.Probe. It passes the PN's goroutine with the SIP lock, the ring and the relay.
func (p *PN) probe(ctx context.Context) {
	ran := make(chan struct{})
	p.post(func() { close(ran) })
	select {
	case <-ran:
	case <-ctx.Done():
		return
	}
	p.Peers.Ring.IsDown(p.self) // under the ring's lock
	p.relay.Probe(ctx)
}
