package workerproc

import (
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/failover"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha"
	"bellwether/ha/pair"
)

// watermarkPath is beside the Raft log, if the node has one. There it outlives a store that
// is lost or replaced by an older one, but not a restore or a rejoin, which give up both.
func watermarkPath(cfg *config.Config) string {
	dir := "store"
	if NodeOf(cfg, "").Controller {
		dir = "raft"
	}
	return filepath.Join(cfg.Node.DataDir, dir, "store.watermark")
}

func (p *Process) overruled(group uint32, head pair.Position) bool {
	return failover.Overruled(p.State(), group, head.Epoch, time.Unix(0, head.Since))
}

// offered reports whether the active worker of a group has had the chance to fetch this
// node's former copy.
func (p *Process) offered(st *state.State, group uint32) bool {
	g, _ := st.Group(group)
	w, ok := st.Worker(g.Serving)
	return !ok || p.store.Offer(group, g.Epoch, w.Node)
}

// reconcileSoon has follow look at the engines though the state has not changed.
func (p *Process) reconcileSoon() {
	if wake := p.wakeFollow.Load(); wake != nil {
		(*wake)()
	}
}

// storeLoss is a loss for the load message; nil: there was none.
func storeLoss(l ha.Loss, now time.Time) *rpc.StoreLoss {
	if l.At.IsZero() {
		return nil
	}
	out := &rpc.StoreLoss{Cause: l.Cause, Ago: now.Sub(l.At).Abs()}
	if !l.Served.IsZero() {
		out.Served, out.ServedAgo = true, now.Sub(l.Served).Abs()
	}
	return out
}
