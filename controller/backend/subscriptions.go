package backend

import (
	"context"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

// deactivateTimeout is longer than an S-CSCF waits for the responses to its NOTIFYs.
const deactivateTimeout = 3 * time.Second

// endSubscriptions has the S-CSCFs end the subscriptions that depend on a worker, or on its node if
// that leaves, while their phones can still be told. A group that fails to holds up no removal.
func (s *Backend) endSubscriptions(ctx context.Context, worker string) {
	st := s.cfg.Controller.State()
	removal := service.Removal{Worker: worker}
	if w, _ := st.Worker(worker); st.Leaving(w.Node) {
		removal.Node = w.Node
	}
	ctx, cancel := context.WithTimeout(ctx, deactivateTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for g := range st.Groups() {
		if g.Kind == state.SCSCF && g.Serving != "" {
			wg.Go(func() {
				if _, err := role.Ask(ctx, s.cfg.Hub.Role(g.ID), service.DeactivateQuery, removal); err != nil {
					s.cfg.Log.Info("end subscriptions before the removal of a worker", "worker", worker, "at", g.Home, "err", err)
				}
			})
		}
	}
	wg.Wait()
}
