package backend

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/failover/plan"
	"bellwether/controller/hub"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

// removalInterval is how often the leader checks whether a leaving node is empty.
const removalInterval = 2 * time.Second

// members returns the membership, without a configured controller that release 87528a0 removed.
func (s *Backend) members(st *state.State) state.Membership {
	m, votes := s.cfg.Controller.Membership().Get(), s.cfg.Controller.Members()
	if st.Membership().Revision > m.Revision { // after a restart, st is the older one
		m = st.Membership()
	}
	if m.Revision > 0 {
		return m
	}
	m.Members = slices.DeleteFunc(slices.Clone(m.Members), func(o state.Member) bool {
		_, listed := votes[o.Name]
		_, registered := st.Node(o.Name)
		return !listed && !registered
	})
	return m
}

func (s *Backend) makePlan(ctx context.Context, who string, r api.PlanRequest) (*plan.Plan, error) {
	var answers map[string]membership.Answer
	if r.Kind == api.Recover { // first, since it may take a second
		answers = s.cfg.Controller.Poll()
	}
	v := s.view(ctx, who)
	s.noteWebhooks(ctx, &v, r)
	countGuests(ctx, s.cfg.Hub.Query, &v, r)
	s.noteAudioCopies(&v)
	s.verifyAudioCopies(ctx, &v, r)
	if r.Kind == api.NodeRemove {
		v.Phones, v.Uncounted = s.countPhones(ctx, v.State)
		s.countRemaining(ctx, &v, r.Target)
	}
	if r.Kind == api.Recover {
		v.Answers, v.NoLog = answers, !s.cfg.Controller.HasLog()
		var err error
		if v.Differences, err = s.cfg.Controller.Differences(); err != nil {
			return nil, err
		}
	}
	if r.Kind == api.ClusterTakeover {
		v.Answers = s.cfg.Controller.Rejections()
	}
	_, two := membership.Peer(v.Membership, v.Self)
	if (r.Kind == api.ClusterTakeover || r.Kind == api.Recover && two) && v.Leader == "" {
		var err error
		if v.State, err = s.cfg.Controller.LoggedState(); err != nil {
			return nil, err
		}
	}
	s.confirmCopies(ctx, &v, r)
	made, err := plan.Make(v, r)
	if err == nil && made.AllServed() { // only then are the probes needed, which may take seconds
		v.Doubts, v.Unconfirmed = s.cfg.Monitor.FreshDoubts(ctx)
		made, err = plan.Make(v, r)
	}
	if err == nil {
		made.Effects.Reconnect = s.connectedPhones(ctx, made.Effects.Addresses)
		s.warnOfDeadEnds(ctx, made)
	}
	return made, err
}

// countPhones returns the registered phones by proxy address, and how many P-CSCFs did not answer.
func (s *Backend) countPhones(ctx context.Context, st *state.State) (phones map[netip.AddrPort]int, missing int) {
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	phones = map[netip.AddrPort]int{}
	for g := range st.Groups() {
		if g.Kind != state.PCSCF || g.Users == 0 || g.Serving == "" {
			continue
		}
		counts, err := role.Ask(ctx, s.cfg.Hub.Role(g.ID), service.PhonesQuery, role.None{})
		if err != nil {
			missing++
		}
		for at, n := range counts {
			phones[at] += n
		}
	}
	return phones, missing
}

// countRemaining asks those P-CSCFs of a node that have no users left for their phones.
func (s *Backend) countRemaining(ctx context.Context, v *plan.View, node string) {
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	for w := range v.State.Workers() {
		if g, _ := v.State.Group(w.Group); w.Node != node || w.Kind != state.PCSCF || g.Users > 0 || g.Serving == "" {
			continue
		}
		count, err := role.Ask(ctx, s.cfg.Hub.Role(w.Group), service.RemainingQuery, role.None{})
		if err != nil {
			v.Uncounted++
		}
		v.Remaining += count
	}
}

// finishRemovals removes each leaving node that two checks in a row find empty. The interval
// lets the last transactions end. Until then, it has the handsets of such a node asked to move.
func (s *Backend) finishRemovals(ctx context.Context, _ consensus.Leadership) {
	var empty []string
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(removalInterval):
		}
		st, before := s.cfg.Controller.State(), empty
		empty = nil
		if slices.ContainsFunc(slices.Collect(st.Nodes()), func(n state.Node) bool { return st.Leaving(n.Name) && hasUsers(st, n.Name) }) {
			s.askToReregister(ctx, st)
		}
		for n := range st.Nodes() {
			if !st.Leaving(n.Name) || hasUsers(st, n.Name) { // spares the workers the list of their calls
				continue
			}
			p, err := s.makePlan(ctx, "cluster", api.PlanRequest{Kind: api.NodeRemove, Target: n.Name})
			if err != nil || p.Removal == nil || !p.Removal.Begun || len(p.Steps) == 0 {
				continue
			}
			if empty = append(empty, n.Name); !slices.Contains(before, n.Name) {
				continue
			}
			if _, err := s.runPlan(ctx, "cluster", api.PlanRun{Request: p.Request, Basis: p.Basis}, func(api.PlanProgress) {}); err != nil {
				s.cfg.Log.Info("postponing the removal of a node", "member", n.Name, "err", err)
			}
		}
	}
}

func hasUsers(st *state.State, node string) bool {
	for w := range st.Workers() {
		if g, _ := st.Group(w.Group); w.Node == node && g.Users > 0 {
			return true
		}
	}
	return false
}

// prepareReplace moves the leadership off a node that is to be replaced, because the leader runs the plan.
func (s *Backend) prepareReplace(ctx context.Context, r api.PlanRun) error {
	leader, _ := s.cfg.Controller.Leader()
	p, err := s.makePlan(ctx, s.Caller(ctx), r.Request)
	if err != nil || leader != r.Request.Target {
		return err
	}
	if err := plan.Stale(r.Basis, p); err != nil {
		return err
	}
	if err := s.transferLeadership(ctx, ""); err != nil {
		return api.Errorf(api.Unavailable, "%v", err).Advise("nothing else was changed; try again")
	}
	return nil
}

// ChangeMembership implements plan.Executor.
func (e planner) ChangeMembership(ctx context.Context, change membership.Change) error {
	ctx, cancel := context.WithTimeout(ctx, hub.ProposeTimeout)
	defer cancel()
	_, err := e.p.cfg.Controller.ChangeMembership(ctx, change)
	if _, refusal := errors.AsType[*state.Error](err); err != nil && !refusal {
		return fmt.Errorf("%w: %w", plan.ErrUnknown, err)
	}
	return err
}
