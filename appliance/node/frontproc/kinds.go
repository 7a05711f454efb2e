package frontproc

import (
	"context"
	"sync"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// startHooks runs the Front hook of each kind while the cluster has a worker of the
// kind, until ctx ends.
func (p *Process) startHooks(ctx context.Context, wg *sync.WaitGroup, kinds []role.Kind) {
	for _, k := range kinds {
		if k.Front == nil {
			continue
		}
		wanted := func() bool {
			for w := range p.ctl.State().Workers() {
				if w.Kind == k.Name {
					return true
				}
			}
			return false
		}
		hook := func(ctx context.Context) error { return k.Front(ctx, clusterView{p}) }
		wg.Go(func() { role.RunHook(ctx, p.log.With("kind", k.Name), wanted, hook) })
	}
}

// clusterView implements role.Cluster.
type clusterView struct{ p *Process }

func (c clusterView) State() *state.State { return c.p.ctl.State() }

func (c clusterView) Load(g state.GroupID) (float64, bool) {
	l, ok := c.p.hub.Picture().Loads[g]
	return l.Load, ok
}
