package backend

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// alone are the workers of this node that an operator lets serve though there is
// no majority of the controllers, and no standby who would promise to keep away.
// It ends when a leader is there again, and with this process.
type alone struct {
	p *Backend

	mu    sync.Mutex
	marks map[string]mark // by worker
}

// mark says who let a worker serve alone, and when.
type mark struct {
	by    string
	since time.Time
}

func newAlone(p *Backend) *alone { return &alone{p: p, marks: map[string]mark{}} }

func (a *alone) list() map[string]mark {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.marks)
}

// put lets a worker serve alone, or ends that.
func (a *alone) put(ctx context.Context, worker, by string, on bool) error {
	if _, led := a.p.cfg.Controller.Leader(); on && led {
		return api.Errorf(api.Conflict, "quorum is restored").Advise("see 'bellwether status'")
	}
	a.mu.Lock()
	if on {
		a.marks[worker] = mark{by, time.Now()}
	} else {
		delete(a.marks, worker)
	}
	a.mu.Unlock()
	if c := a.p.cfg.Hub.Process(a.p.cfg.Node); on && c != nil {
		// Whoever is told that it serves may send at once.
		ctx, cancel := context.WithTimeout(ctx, lease.Length)
		defer cancel()
		if _, err := c.Call(ctx, rpc.Alone, rpc.Encode(a.msg())); err != nil {
			a.p.cfg.Log.Warn("allow the worker process to serve alone", "err", err) // it is told again
		}
	}
	return nil
}

func (a *alone) msg() rpc.AloneMsg {
	return rpc.AloneMsg{Workers: slices.Sorted(maps.Keys(a.list()))}
}

// run tells the own worker process, before each of its leases ends, who may go
// on, and takes that back once there is a leader.
func (a *alone) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(lease.RenewEvery):
		}
		marks := a.list()
		if len(marks) == 0 {
			continue
		}
		if _, led := a.p.cfg.Controller.Leader(); led {
			a.end(ctx, marks)
			continue
		}
		c := a.p.cfg.Hub.Process(a.p.cfg.Node)
		if c == nil {
			continue // it is told when it is back
		}
		_ = c.Notify(rpc.Alone, rpc.Encode(a.msg())) // said again soon
	}
}

// end lets the cluster decide again. What was promised meanwhile the standbys do
// not have, so first of all they count as out of sync.
func (a *alone) end(ctx context.Context, marks map[string]mark) {
	st := a.p.cfg.Controller.State()
	for g := range st.Groups() {
		m, ok := marks[g.Serving]
		if !ok || !g.Kind.Is(state.Replicated) || g.Standby() == "" || !g.Synced {
			continue
		}
		err := a.p.Propose(ctx, state.Command{SetSynced: &state.SetSynced{Group: g.ID, Epoch: g.Epoch, Standby: g.Standby(), Seq: g.SyncSeq + 1}})
		if _, led := a.p.cfg.Controller.Leader(); err != nil && !led {
			return // it was no majority yet
		}
		if err != nil {
			a.p.cfg.Log.Error("record that a standby is not in sync", "group", g.ID, "standby", g.Standby(), "alone_since", m.since, "err", err)
		}
	}
	a.mu.Lock()
	clear(a.marks)
	a.mu.Unlock()
	for _, w := range slices.Sorted(maps.Keys(marks)) {
		m := marks[w]
		detail := fmt.Sprintf("no quorum from %s until it was restored", m.since.UTC().Format(time.RFC3339))
		if err := a.p.audit(ctx, m.by, api.WorkerServeAlone, w, detail, string(api.Done)); err != nil {
			a.p.cfg.Log.Error("write the audit log", "err", err)
		}
	}
}

// runAlone carries out a plan that needs no leader. The audit log has it
// when it is over.
func (s *Backend) runAlone(ctx context.Context, who string, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error) {
	made, err := s.makePlan(ctx, who, r.Request)
	if err == nil {
		err = plan.Admit(r, made)
	}
	if err != nil {
		return api.PlanResult{}, err
	}
	out := plan.Run(ctx, made, planner{s, who}, tell)
	s.cfg.Log.Warn(made.Request.Kind, "who", who, "worker", r.Request.Target, "off", made.Request.Off, "result", out.Result)
	return out, nil
}

// ServeAlone lets a worker of this node serve alone, or ends that.
func (e planner) ServeAlone(ctx context.Context, worker string, on bool) error {
	return e.p.alone.put(ctx, worker, e.who, on)
}

// Alarms returns an alarm for each worker of this node that serves alone, and those of public numbers.
func (s *Backend) Alarms() (out []api.Alarm) {
	for id, m := range s.alone.list() {
		text := fmt.Sprintf("worker %s serves without quorum and standby, as requested by %s", id, m.by)
		out = append(out, alarm.ServingAlone.Alarm(id, s.cfg.Node, text))
	}
	return append(out, monitor.NumberAlarms(s.numbers.Last().Report())...)
}
