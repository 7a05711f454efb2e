package workerproc

import (
	"context"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/report/cdr/replica"
)

// newReplicator returns what keeps this node's call records on a second node.
func (p *Process) newReplicator() *replica.Replicator {
	return replica.New(replica.Config{
		Store: replica.NewStore(p.cfg.Node.DataDir, p.cfg.Node.Name), KeepDays: p.cfg.CDR.KeepDays, Clock: p.steady,
		Log: p.log, State: p.State, Propose: p.propose,
		Tick: func() <-chan time.Time { return cadence.After(reportEvery) },
		DiskLow: func() bool {
			return p.diskLow.Load()
		},
		Call: func(ctx context.Context, node string, r replica.Request) (reply replica.Reply, err error) {
			b, err := p.askNode(ctx, node, replica.Service, rpc.Encode(r))
			if err == nil {
				err = rpc.Decode(b, &reply)
			}
			return reply, err
		},
	})
}

func (p *Process) answerReplica(_ context.Context, request []byte) ([]byte, error) {
	var r replica.Request
	if err := rpc.Decode(request, &r); err != nil {
		return nil, err
	}
	reply, err := p.replicator.Respond(r)
	if err != nil {
		return nil, err
	}
	return rpc.Encode(reply), nil
}
