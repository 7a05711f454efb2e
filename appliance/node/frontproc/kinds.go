package frontproc

import (
	"context"
	"log/slog"
	"sync"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// startHooks runs the Front hook of each kind while the cluster has a worker of the
// kind, until ctx ends.
func (p *Process) startHooks(ctx context.Context, wg *sync.WaitGroup, kinds []role.Kind) {
	for _, k := range kinds {
		if k.Front == nil || p.cfg.Witness() {
			continue
		}
		wanted := func() bool { return p.clusterHas(k.Name) }
		hook := func(ctx context.Context) error { return k.Front(ctx, clusterView{p, k.Name}) }
		wg.Go(func() { role.RunHook(ctx, p.log.With("kind", k.Name), wanted, hook) })
	}
}

func (p *Process) clusterHas(kind state.Kind) bool {
	for w := range p.ctl.State().Workers() {
		if w.Kind == kind {
			return true
		}
	}
	return false
}

// balancerPorts is vip.Config.OtherPorts. A browser does not ask twice for a script.
func (p *Process) balancerPorts() []uint16 {
	if p.cfg.BalancerOnServiceAddresses() && p.clusterHas(state.WebCall) {
		return []uint16{p.cfg.WebCall.BalancerPort}
	}
	return nil
}

// clusterView implements role.Cluster.
type clusterView struct {
	p    *Process
	kind state.Kind
}

func (c clusterView) State() *state.State { return c.p.ctl.State() }

func (c clusterView) Load(g state.GroupID) (float64, bool) {
	l, ok := c.p.hub.Picture().Loads[g]
	return l.Load, ok
}

func (c clusterView) Query(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	return c.p.hub.Query(ctx, g, query)
}

func (c clusterView) Broadcast(message []byte) {
	c.p.hub.TellFronts(rpc.Broadcast, rpc.Encode(rpc.BroadcastMsg{Kind: c.kind, Message: message}))
}

func (c clusterView) Broadcasts() <-chan []byte { return c.p.broadcasts[c.kind] }

func (c clusterView) Log() *slog.Logger { return c.p.log.With("kind", c.kind) }

// maxBroadcasts is how many broadcasts wait for a kind's hook; more are dropped.
const maxBroadcasts = 1024

// subscribeBroadcasts returns the broadcasts of other fronts by kind.
func subscribeBroadcasts(h *hub.Hub) map[state.Kind]chan []byte {
	queues := map[state.Kind]chan []byte{}
	for _, k := range state.Kinds {
		queues[k] = make(chan []byte, maxBroadcasts)
	}
	hub.Subscribe(h, hub.FrontProcess, rpc.Broadcast, func(_ hub.Peer, m rpc.BroadcastMsg) {
		select {
		case queues[m.Kind] <- m.Message:
		default:
		}
	})
	return queues
}
