package backend

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

const (
	workerStartTimeout = 8 * time.Second
	standbyInterval    = time.Second
	// standbyRounds is for how many intervals a new node may bring a voicemail worker of its own.
	standbyRounds = 3
)

// ensureVoicemailWorkers adds them to a cluster that has none, and waits for new ones to start.
func (s *Backend) ensureVoicemailWorkers(ctx context.Context) (added []api.AddedWorker, err error) {
	ctx = context.WithoutCancel(ctx)
	st := s.cfg.Controller.State()
	g, ok := st.VoicemailGroup()
	if !ok {
		added, err = s.addVoicemailWorkers(ctx, st)
	}
	if err == nil && g.Epoch <= 1 && !g.Synced { // another request may just have added them
		s.awaitVoicemailWorker(ctx, len(added) > 1)
	}
	return added, err
}

func (s *Backend) addVoicemailWorkers(ctx context.Context, st *state.State) (added []api.AddedWorker, _ error) {
	workers := plan.FirstVoicemailWorkers(st, s.cfg.Hub.Picture().Nodes)
	if len(workers) == 0 {
		return nil, api.Errorf(api.Unavailable, "%s, and no node is up and in service to run one", api.NoVoicemailWorker).Advise("see bellwether status")
	}
	if err := s.commit(ctx, state.Command{Set: &state.Set{Name: plan.VoicemailEverywhereSetting, Value: "yes"}}); err != nil {
		return nil, err
	}
	for _, w := range workers {
		if err := s.addWorker(ctx, s.Caller(ctx), w); err != nil {
			return nil, err
		}
		if added = append(added, api.AddedWorker{ID: w.ID, Node: w.Node}); len(added) == 1 {
			if err := s.needVoicemailStandby(ctx, true); err != nil {
				return nil, err
			}
		}
	}
	return added, s.needVoicemailStandby(ctx, len(added) == 1)
}

func (s *Backend) addWorker(ctx context.Context, who string, w state.Worker) error {
	for _, cmd := range []state.Command{{Set: &state.Set{Name: plan.WorkerSetting + w.ID, Value: plan.Added}}, {PutWorker: &w}} {
		if err := s.Propose(ctx, cmd); err != nil {
			return err
		}
	}
	return s.audit(ctx, who, api.WorkerAdd, w.ID, string(w.Kind)+" on node "+w.Node, string(api.Done))
}

func (s *Backend) needVoicemailStandby(ctx context.Context, needed bool) error {
	set := &state.Set{Name: plan.VoicemailStandbySetting}
	if needed {
		set.Value = "yes"
	}
	if value, _ := s.cfg.Controller.State().Setting(set.Name); value == set.Value {
		return nil
	}
	return s.commit(ctx, state.Command{Set: set})
}

// awaitVoicemailWorker gives up in silence: the query that follows has the cause.
func (s *Backend) awaitVoicemailWorker(ctx context.Context, withStandby bool) {
	ctx, cancel := context.WithTimeout(ctx, workerStartTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		if g, _ := s.cfg.Controller.State().VoicemailGroup(); g.Synced || !withStandby {
			if _, err := role.AskOnce(ctx, s.cfg.Hub.Role(g.ID), adminquery.Media, api.MediaQuery{Op: api.ShowAttendant}); err == nil {
				return
			}
		}
	}
}

// addVoicemailStandby runs on the leader, and gives a lone voicemail worker a partner when the
// cluster grows, and further nodes their workers.
func (s *Backend) addVoicemailStandby(ctx context.Context, _ consensus.Leadership) {
	for rounds := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(standbyInterval):
		}
		st := s.cfg.Controller.State()
		if _, ok := st.VoicemailGroup(); !ok {
			continue
		}
		w, needed := plan.VoicemailStandby(st, s.cfg.Hub.Picture().Nodes)
		err := s.needVoicemailStandby(ctx, needed)
		if !needed {
			w = plan.NextVoicemailWorker(st, s.cfg.Hub.Picture().Nodes)
		}
		if rounds++; w.ID == "" || s.planning.Load() != nil {
			rounds = 0
		} else if rounds > standbyRounds {
			err = s.addWorker(ctx, "cluster", w)
		}
		if err != nil {
			s.cfg.Log.Debug("add a voicemail worker; retrying", "err", err)
		}
	}
}
