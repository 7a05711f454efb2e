package relay

import (
	"context"

	"bellwether/controller/machine"
)

// Probe is a machine.Probe. It takes the locks that packets pass.
func (g *Gateway) Probe(context.Context) {
	machine.PassLocks(g.mu.RLocker(), &g.changesMu)
	for _, sh := range g.shards {
		machine.PassLocks(&sh.mu)
	}
}
