package backend

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/configure"
	"bellwether/controller/state"
)

const (
	applySetting = "config.apply" // an applyLease
	applyTimeout = 10 * time.Second
)

// applyLease lets one node at a time apply a configuration.
type applyLease struct {
	Node  string              `json:"node,omitempty"`
	Until time.Time           `json:"until,omitzero"` // in a request: zero gives it back
	Last  configure.LastApply `json:"last,omitzero"`  // in a request: zero leaves it
}

func applying(st *state.State) (l applyLease) {
	text, _ := st.Setting(applySetting)
	_ = json.Unmarshal([]byte(text), &l) // else there has been none
	return l
}

var applyLeases = errand[applyLease, struct{}]{path: "/v1/config-lease", do: (*Backend).grantApplyLease}

// grantApplyLease runs on the leader.
func (s *Backend) grantApplyLease(ctx context.Context, _ string, l applyLease, _ func(api.PlanProgress)) (none struct{}, _ error) {
	s.granting <- struct{}{}
	defer func() { <-s.granting }()
	held := applying(s.cfg.Controller.State())
	if left := time.Until(held.Until); held.Node != l.Node && left > 0 && left <= applyTimeout {
		return none, api.Errorf(api.Conflict, "node %s is applying a configuration", held.Node).Advise("wait for its end; that of a failed node expires within 10 s")
	}
	if l.Last = cmp.Or(l.Last, held.Last); !l.Until.IsZero() {
		l.Until = time.Now().Add(applyTimeout)
	}
	value, _ := json.Marshal(l) // its types always encode
	return none, s.commit(ctx, state.Command{Set: &state.Set{Name: applySetting, Value: string(value)}})
}

func (s *Backend) askApplyLease(ctx context.Context, l applyLease) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), applyTimeout)
	defer cancel()
	l.Node = s.cfg.Node
	_, err := applyLeases.ask(ctx, s, l, func(api.PlanProgress) {})
	return err
}

// noteApply is configure.Cluster.NoteApply. It renews the lease.
func (s *Backend) noteApply(ctx context.Context, last configure.LastApply) error {
	return s.askApplyLease(ctx, applyLease{Until: time.Now(), Last: last})
}

// exclusively is configure.Cluster.Exclusively.
func (s *Backend) exclusively(ctx context.Context, apply func(context.Context) error) error {
	if err := s.noteApply(ctx, configure.LastApply{}); err != nil {
		return err
	}
	_ = s.cfg.Controller.CatchUp(ctx) // else a step finds what has changed
	ctx, cancel := context.WithCancelCause(ctx)
	var renewals sync.WaitGroup
	renewals.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(applyTimeout / 4):
			}
			if e, ok := errors.AsType[*api.Error](s.noteApply(ctx, configure.LastApply{})); ok && e.Code == api.Conflict {
				cancel(e)
			}
		}
	})
	err := apply(ctx)
	cancel(nil)
	renewals.Wait()
	_ = s.askApplyLease(ctx, applyLease{}) // else it expires
	return err
}
