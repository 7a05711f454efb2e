package workerproc

import (
	"context"

	"bellwether/controller/machine"
)

// probe is a machine.Probe. It passes each shard of the event router, the locks of the links,
// and the report, which asks each role and the store for their figures.
func (p *Process) probe(ctx context.Context) {
	machine.Poll(ctx, p.router.Progress())
	machine.PassLocks(&p.links.mu, &p.state.mu, &p.tables.mu)
	p.reporting.Probe(ctx)
}
