package backend

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// countWithin is how long worker processes may take to say which calls they have.
const countWithin = time.Second

// view is what plans are made from.
func (s *Backend) view(ctx context.Context, who string) plan.View {
	seen := s.cfg.Hub.Picture()
	v := plan.View{State: s.cfg.Controller.State(), Up: seen.Nodes, Processes: seen.Processes, By: who, At: time.Now().UnixMilli()}
	v.Workers, v.Fitness = map[string]bool{}, s.cfg.Monitor.Fitness(seen)
	for node := range seen.Processes {
		v.Workers[node] = true
	}
	v.Leader, _ = s.cfg.Controller.Leader()
	select {
	case <-s.cfg.Controller.Replayed():
	default:
		v.NeverLed = true
	}
	v.Self, v.Alone = s.cfg.Node, map[string]bool{}
	for w := range s.alone.list() {
		v.Alone[w] = true
	}
	v.Controllers, v.Membership = s.cfg.Controller.Members(), s.members(v.State)
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	ways := map[string][]state.GroupID{}
	v.Silent = s.halves(ctx, func(c rpc.Call) {
		ways[c.CallID] = append(ways[c.CallID], c.Group, c.PCSCF)
		if at := c.Started.UnixMilli(); c.State != "confirmed" && (v.RingingSince == 0 || at < v.RingingSince) {
			v.RingingSince = at
		}
	})
	v.Calls = slices.Collect(maps.Values(ways))
	v.MediaCalls = map[state.GroupID]int{}
	for g := range v.State.Groups() {
		if g.Kind == state.Voicemail {
			v.MediaCalls[g.ID] = seen.Loads[g.ID].Calls
		}
	}
	return v
}

// Caller is who asks the admin API of this node.
func (s *Backend) Caller(ctx context.Context) string {
	name := admin.Caller(ctx)
	if name == "" {
		name = "somebody"
	}
	return name + "@" + s.cfg.Node
}

func (s *Backend) Plan(ctx context.Context, r api.PlanRequest) (api.Plan, error) {
	made, err := s.makePlan(ctx, s.Caller(ctx), r)
	if err != nil {
		return api.Plan{}, err
	}
	return made.Plan, nil
}

// runs has the leader carry a plan out.
var runs = errand[api.PlanRun, api.PlanResult]{path: "/v1/plan/run", do: (*Backend).runPlan}

func (s *Backend) RunPlan(ctx context.Context, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error) {
	// Whoever asked may go away, as at a lost terminal: a plan that has begun is
	// carried out all the same.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), errandWithin)
	defer cancel()
	if plan.RunsAs(r) == api.WorkerServeAlone {
		return s.runAlone(ctx, s.Caller(ctx), r, tell)
	}
	if leader, _ := s.cfg.Controller.Leader(); plan.RunsAs(r) == api.ClusterTakeover && leader != s.cfg.Node {
		return s.runTakeover(ctx, s.Caller(ctx), r, tell)
	}
	if r.Request.Kind == api.NodeReplace {
		if err := s.prepareReplace(ctx, r); err != nil {
			return api.PlanResult{}, err
		}
	}
	res, err := runs.ask(ctx, s, r, tell)
	if err == nil && res.Result == api.Done && res.Plan.Effects.Reconnect > 0 {
		res.Reconnects = s.awaitReconnects(ctx, res.Plan.Effects)
	}
	return res, err
}

// runPlan carries a plan out on the leader, one at a time, and writes it down.
func (s *Backend) runPlan(ctx context.Context, who string, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error) {
	made, done, err := s.beginPlan(ctx, who, r)
	if err != nil {
		return api.PlanResult{}, err
	}
	defer done()
	// First a line without a result: what is under way shows, whatever happens.
	if err := s.audit(ctx, who, made.Request.Kind, made.Request.Target, planText(made.Plan), "begun"); err != nil {
		return api.PlanResult{}, err
	}
	return s.endPlan(ctx, who, plan.Run(ctx, made, planner{s, who}, tell)), nil
}

// beginPlan makes the plan that was shown, and keeps others from running until done is called.
func (s *Backend) beginPlan(ctx context.Context, who string, r api.PlanRun) (made *plan.Plan, done func(), err error) {
	what := fmt.Sprintf("%.40s %.80s, by %s", r.Request.Kind, r.Request.Target, who)
	for !s.planning.CompareAndSwap(nil, &what) {
		if other := s.planning.Load(); other != nil {
			return nil, nil, api.Errorf(api.Conflict, "another plan is running: %s", *other).Advise("wait for it to end, then try again")
		}
	}
	done = func() { s.planning.Store(nil) }
	if made, err = s.makePlan(ctx, who, r.Request); err == nil {
		err = plan.Admit(r, made)
	}
	if err == nil {
		err = s.checkSteps(ctx, made)
	}
	if err != nil {
		done()
		return nil, nil, err
	}
	return made, done, nil
}

// checkSteps refuses a plan that would stop at a step which needs a later schema.
func (s *Backend) checkSteps(ctx context.Context, made *plan.Plan) error {
	for _, step := range made.Actions {
		cmd := step.Command
		if step.Change != nil {
			cmd = &state.Command{PutMembership: new(state.Membership)}
		}
		if cmd == nil {
			continue
		}
		if err := s.cfg.Controller.CheckVersion(ctx, *cmd); err != nil {
			return api.Errorf(api.Conflict, "nothing was changed: %v", err)
		}
	}
	return nil
}

// endPlan writes a result to the audit log.
func (s *Backend) endPlan(ctx context.Context, who string, out api.PlanResult) api.PlanResult {
	detail := planText(out.Plan)
	if out.Error != "" {
		detail = out.Error
	} else if out.OutageMS > 0 {
		detail += fmt.Sprintf("; outage %.1f ms", out.OutageMS)
	}
	if err := s.audit(ctx, who, out.Plan.Request.Kind, out.Plan.Request.Target, detail, string(out.Result)); err != nil {
		s.cfg.Log.Error("write the audit log", "err", err)
	}
	return out
}

// planText says in a line what a plan does.
func planText(pl api.Plan) string {
	var steps []string
	for _, s := range pl.Steps {
		steps = append(steps, s.Text)
	}
	e := pl.Effects
	if len(steps) == 0 {
		steps = []string{"nothing to move"}
	}
	return fmt.Sprintf("%s (moves %s, %s; may lose %s, %s exposed)", strings.Join(steps, "; "),
		plan.Plural(e.Users, "user"), plan.Plural(e.Calls, "call"), plan.Plural(e.Lost, "call"), plan.Plural(e.Exposed, "user"))
}

// Bounds of a line of the audit log, in bytes, below those of the state.
const (
	maxAuditText   = 900
	maxAuditTarget = 500
)

// audit appends a line to the audit log of the cluster.
func (s *Backend) audit(ctx context.Context, who, what, target, detail, result string) error {
	ctx, cancel := context.WithTimeout(ctx, hub.ProposeTimeout)
	defer cancel()
	s.cfg.Log.Info("audit: "+what, "who", who, "target", target, "detail", detail, "result", result)
	res, err := s.cfg.Controller.Propose(ctx, entry(who, what, target, detail, result))
	if res.Err != nil {
		return refused(res.Err)
	}
	if err != nil {
		return noLeader()
	}
	return nil
}

// entry makes a line of the audit log. The state takes it whatever somebody has
// written into the target or the detail: nobody keeps out of the log by that.
func entry(who, what, target, detail, result string) state.Command {
	return state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{
		At: time.Now().UnixMilli(), Who: who, What: what, Target: printable(target, maxAuditTarget), Detail: printable(detail, maxAuditText), Result: result,
	}}}
}

// printable is text as one line of at most about limit bytes.
func printable(text string, limit int) string {
	more := ""
	if len(text) > limit {
		text, more = text[:limit], " …"
	}
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case unicode.IsPrint(r) && r != utf8.RuneError:
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return '?'
	}, strings.ToValidUTF8(text, "")) + more)
}

// planner does what the steps of plans say (plan.Executor).
type planner struct {
	p   *Backend
	who string
}

func (e planner) Commit(ctx context.Context, c state.Command) error {
	if c.MoveAddress != nil {
		e.p.awaitCallSetups(ctx, c.MoveAddress.Node)
	}
	if c.RemoveWorker != nil {
		e.p.endSubscriptions(ctx, c.RemoveWorker.ID)
	}
	err := e.p.commit(ctx, c)
	var refusal *api.Error
	if errors.As(err, &refusal) && refusal.Code == api.NoLeader {
		return fmt.Errorf("%w: %s", plan.ErrUnknown, refusal.Message)
	}
	return err
}

// Transfer hands the lead over. Where that fails a majority says whether this
// controller still leads.
func (e planner) Transfer(ctx context.Context, to string) error {
	err := e.p.transferLeadership(ctx, to)
	if err != nil && e.p.cfg.Controller.Verify(ctx) != nil {
		return fmt.Errorf("%w: %w", plan.ErrUnknown, err)
	}
	return err
}

// Remove takes a controller out. What became of an attempt that failed is in the
// log that this leader has, unless it leads no more.
func (e planner) Remove(ctx context.Context, controller string) error {
	err := e.p.cfg.Controller.Remove(ctx, controller)
	if err != nil && !errors.Is(err, consensus.ErrNoLeader) {
		return fmt.Errorf("%w: %w", plan.ErrUnknown, err)
	}
	return err
}

// Switch moves a group to its standby. After an error the audit log's next line
// tells whether the takeover took effect: what was proposed before it and is
// not there by then never will be.
func (e planner) Switch(ctx context.Context, s plan.Switch, now func(api.Outcome)) (done plan.Switched, err error) {
	g, ok := e.p.cfg.Controller.State().Group(s.Group)
	if ok && g.Epoch == s.Epoch+1 && g.Serving == s.To { // a giveback or a failover came first
		return done, nil
	}
	if !ok || g.Epoch != s.Epoch || g.Serving != s.From {
		return done, errors.New("the active worker of the group changed while the plan ran")
	}
	if s.Forced {
		done, err = e.p.cfg.Coordinator.Force(ctx, s.Group, s.To, now)
	} else {
		done, err = e.p.cfg.Coordinator.Switch(ctx, s.Group, s.To, now)
	}
	if err == nil {
		return done, nil
	}
	if e.p.audit(ctx, e.who, "switch", s.To, err.Error(), "failed") != nil {
		return done, fmt.Errorf("%w: %w", plan.ErrUnknown, err)
	}
	g, _ = e.p.cfg.Controller.State().Group(s.Group)
	switch {
	case g.Epoch == s.Epoch && g.Serving == s.From,
		g.Epoch == s.Epoch+1 && g.Serving == s.From: // it let go, and goes on in an epoch of its own
		return plan.Switched{}, err
	case g.Epoch == s.Epoch+1 && g.Serving == s.To:
		return done, fmt.Errorf("the takeover is committed, but: %w: %w", plan.ErrUnknown, err)
	}
	return plan.Switched{}, fmt.Errorf("%w: %w", plan.ErrUnknown, err)
}
