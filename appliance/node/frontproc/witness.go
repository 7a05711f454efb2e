package frontproc

import (
	"context"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/machine/cadence"
)

// witnessLeadsFor lets a witness complete the failover for which it was elected.
const witnessLeadsFor = 5 * time.Second

// passLeadership makes a witness give the leadership to another node, until ctx ends. A witness
// may be small and far away, each new registration waits for the leader, and only a leader
// with the tls section renews the ACME certificate.
func (p *Process) passLeadership(ctx context.Context) {
	if !p.cfg.Witness() {
		return
	}
	for since, attempt := time.Now(), 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(time.Second):
		}
		var successors []string
		if leader, _ := p.ctl.Leader(); leader == p.cfg.Node.Name {
			successors = failover.Successors(p.ctl.State(), p.ctl.Members(), p.hub.Picture().Nodes)
		}
		if len(successors) == 0 {
			since = time.Now()
		} else if time.Since(since) >= witnessLeadsFor {
			to := successors[attempt%len(successors)]
			if err := p.ctl.TransferLeadership(ctx, to); err != nil && ctx.Err() == nil {
				p.log.Warn("transfer the leadership from the witness", "to", to, "err", err)
			}
			since, attempt = time.Now(), attempt+1
		}
	}
}
