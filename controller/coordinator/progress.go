package coordinator

import (
	"context"

	"bellwether/controller/machine"
)

// Probe is a machine.Probe. It takes the lock under which leases are granted.
func (o *Coordinator) Probe(context.Context) { machine.PassLocks(&o.mu) }
