package front

import (
	"context"

	"bellwether/controller/machine"
)

// Probe is a machine.Probe. It takes the locks that messages pass, and waits for the batch
// that the reader of each UDP socket has in hand.
func (f *Front) Probe(ctx context.Context) {
	machine.PassLocks(
		&f.workers.mu, &f.places.mu, &f.bindMu, &f.flows.mu, &f.shared.mu, &f.claims.mu, &f.calls.mu, &f.udpOnly.mu,
		&f.waiting.mu, &f.held.mu, &f.pending.mu, &f.streams.mu, &f.batches.mu, &f.reconnects.mu, &f.overload.mu,
		&f.protection.mu, &f.vigil.mu, &f.count.mu, &f.startMu,
	)
	for _, l := range f.places.now.Load().local {
		machine.PassLocks(&l.registers.handling, &l.registers.mu, &l.steering.mu)
		for _, s := range l.sockets {
			machine.PassLocks(&s.mu)
			s.reading.Probe(ctx)
		}
	}
}
