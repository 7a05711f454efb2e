package workerproc

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"bellwether/controller/link/rpc"
	"bellwether/cscf/role"
)

// nodeService answers the requests of rpc.Node that name it.
type nodeService func(ctx context.Context, request []byte) ([]byte, error)

// nodeAttempts is through how many fronts a request for a node is tried.
const nodeAttempts = 3

// askNode sends a request to a service of a node's worker process, through that node's front or
// else through others. The request may be delivered more than once.
func (p *Process) askNode(ctx context.Context, node, service string, request []byte) (reply []byte, err error) {
	fronts := p.links.fronts()
	if i := slices.IndexFunc(fronts, func(f *front) bool { return f.node == p.State().Holder(node) }); i > 0 {
		fronts[0], fronts[i] = fronts[i], fronts[0]
	}
	payload, err := rpc.Encode(rpc.NodeMsg{Node: node, Service: service, Request: request}), errNoFront
	for _, f := range fronts[:min(len(fronts), nodeAttempts)] {
		attempt, cancel := p.links.attempt(ctx, f, attemptWithin)
		reply, err = f.Call(attempt, rpc.Node, payload)
		if cancel(); err == nil {
			break
		}
	}
	return reply, err
}

func (p *Process) answerNode(ctx context.Context, payload []byte) ([]byte, error) {
	var m rpc.NodeMsg
	if err := rpc.Decode(payload, &m); err != nil {
		return nil, err
	}
	if answer := p.services[m.Service]; answer != nil {
		return answer(ctx, m.Request)
	}
	return nil, fmt.Errorf("unknown service %.40q", m.Service)
}

// startResidents precedes the links and the roles.
func (p *Process) startResidents(ctx context.Context, wg *sync.WaitGroup) {
	for _, k := range p.kinds {
		if k.Resident == nil {
			continue
		}
		r := k.Resident(role.Node{
			Name: p.cfg.Node.Name, Machine: p.machine, Log: p.log.With("kind", k.Name), State: p.State,
			Ask: func(ctx context.Context, node string, request []byte) ([]byte, error) {
				return p.askNode(ctx, node, string(k.Name), request)
			},
		})
		p.services[string(k.Name)] = r.Answer
		wg.Go(func() { r.Run(ctx) })
	}
}
