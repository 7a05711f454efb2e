package backend

import (
	"context"
	"sync"
	"time"

	"bellwether/controller/state"
)

// deactivateTimeout is longer than an S-CSCF waits for the responses to its NOTIFYs.
const deactivateTimeout = 3 * time.Second

// endSubscriptions has the S-CSCFs end the subscriptions that depend on a worker, or on its node if
// that leaves, while their phones can still be told. A group that fails to holds up no removal.
func (s *Backend) endSubscriptions(ctx context.Context, worker string) {
	st := s.cfg.Controller.State()
	query := "deactivate " + worker + " "
	if w, _ := st.Worker(worker); st.Leaving(w.Node) {
		query += w.Node
	}
	ctx, cancel := context.WithTimeout(ctx, deactivateTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for g := range st.Groups() {
		if g.Kind == state.SCSCF && g.Serving != "" {
			wg.Go(func() {
				if _, err := s.cfg.Hub.Query(ctx, g.ID, []byte(query)); err != nil {
					s.cfg.Log.Info("end subscriptions before the removal of a worker", "worker", worker, "at", g.Home, "err", err)
				}
			})
		}
	}
	wg.Wait()
}
