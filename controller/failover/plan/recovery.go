package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// actionFact is the key of a Recover plan's action in its basis.
const actionFact = "the way to recover"

// RunsAs returns the kind of plan in whose way a run is carried out.
func RunsAs(r api.PlanRun) string {
	kinds := map[string]string{api.RecoverByTakeover: api.ClusterTakeover, api.RecoverAlone: api.WorkerServeAlone}
	if r.Request.Kind != api.Recover {
		return r.Request.Kind
	}
	return cmp.Or(kinds[r.Basis[actionFact]], api.Recover)
}

// recovery plans what Choose picks for a running node.
func (m *maker) recovery() error {
	s := m.situation()
	r := Choose(s)
	if r.Action == api.RecoverNothing {
		r.Next = append(r.Next, m.faultsToRepair()...)
	}
	if groups := m.uncomparedGroups(); len(groups) > 0 && s.Leader != "" {
		r.Next = append(r.Next, fmt.Sprintf("the standbys of %s have been down since their active workers started; "+
			"if those had an empty or an older disk, phones get no calls until they register again", list(groups)))
	}
	m.p.Recovery, m.p.situation = &r, s
	m.p.Request.Target, m.p.Basis[actionFact] = strings.Join(r.Off, " "), r.Action
	switch r.Action {
	case api.RecoverByTakeover:
		return m.takeover("")
	case api.RecoverAlone:
		return m.allAlone(true)
	case api.RecoverByFailover:
		return m.forceFailovers(r.Off)
	case api.RecoverByKeeping:
		m.keepState()
	}
	return nil
}

// AllServed reports whether this is a recovery that has found a leader, one state, and each group in service.
func (p *Plan) AllServed() bool {
	s := p.situation
	return s.Leader != "" && len(s.Outages)+len(s.undecided()) == 0
}

func (m *maker) situation() Situation {
	v := m.v
	s := Situation{Self: v.Self, Answers: map[string]membership.Answer{}, Leader: v.Leader, NeverLed: v.NeverLed, Doubts: v.Doubts, Unconfirmed: v.Unconfirmed, Differences: v.Differences}
	for _, o := range v.Membership.Members {
		if o.Name == v.Self {
			continue
		}
		s.Others = append(s.Others, o.Name)
		if v.Up[o.Name] || v.Workers[o.Name] {
			s.Answers[o.Name] = membership.Answer{HasLog: true}
		}
	}
	maps.Copy(s.Answers, v.Answers)
	for _, d := range s.Differences {
		delete(s.Answers, d.Node) // it is refused, and so of no use
	}
	for _, node := range s.down() {
		n, _ := v.State.Node(node)
		member, _ := v.Membership.Member(node)
		if _, replicates := v.Controllers[node]; member.Replaced || n.Controller && !replicates {
			s.Outdated = append(s.Outdated, node)
		}
	}
	if v.NoLog {
		s.Log = LogEmpty
	}
	for node, votes := range v.Controllers {
		if votes {
			s.Voters = append(s.Voters, node)
		}
	}
	active := slices.DeleteFunc(m.on(v.Self), func(w state.Worker) bool { return len(m.served(w.ID)) == 0 })
	s.Active = len(active) > 0
	s.Alone = s.Active && !slices.ContainsFunc(active, func(w state.Worker) bool { return !v.Alone[w.ID] })
	for g := range v.State.Groups() {
		if last, standby := m.pair(g); m.lacksService(g) {
			s.Outages = append(s.Outages, Outage{Group: g.Home, Node: last.Node, StandbyUp: v.Workers[standby.Node], Mailboxes: v.State.HasMailboxes(g.ID)})
		}
	}
	return s
}

// pair returns the worker that serves a group or did so last, and the other one.
func (m *maker) pair(g state.Group) (last, standby state.Worker) {
	g.Serving = cmp.Or(g.Serving, g.Last)
	last, _ = m.v.State.Worker(g.Serving)
	standby, _ = m.v.State.Worker(g.Standby())
	return last, standby
}

// lacksService reports whether somebody misses a group. Nobody misses an empty one whose work
// the others of its kind have got.
func (m *maker) lacksService(g state.Group) bool {
	if g.Serving != "" {
		return !m.v.Workers[m.v.State.ActiveNode(g.ID)]
	}
	trunks, _ := m.v.State.TrunkGroup()
	boxes, _ := m.v.State.VoicemailGroup()
	if g.MayHaveRecords() && g.Kind != state.Voicemail || g.ID == boxes.ID || g.ID == trunks.ID && len(m.v.State.Trunks()) > 0 {
		return true
	}
	for o := range m.v.State.Groups() {
		if o.Kind == g.Kind && o.Serving != "" {
			return false
		}
	}
	return true
}

// forceFailovers gives each group without service of some nodes to its standby, if that is up.
func (m *maker) forceFailovers(off []string) error {
	for g := range m.v.State.Groups() {
		last, standby := m.pair(g)
		if !m.lacksService(g) || !slices.Contains(off, last.Node) || !m.v.Workers[standby.Node] {
			continue
		}
		if err := m.leave(g, standby.ID, true); err != nil {
			return err
		}
	}
	if off = slices.DeleteFunc(slices.Clone(off), func(node string) bool { return slices.Contains(m.p.situation.Outdated, node) }); len(off) > 0 {
		m.warn("if you can, start %s instead: records that only %s are set aside", list(off), are(off, "has", "have"))
	}
	return nil
}

// groupName names a group in a warning. A recovery has one warning for all, so that it fits a screen.
func (m *maker) groupName(g state.Group) string {
	if m.p.Recovery != nil {
		return "these groups"
	}
	return "the group of " + g.Home
}

// expose counts what a group may lose at a worker whose copy is not complete.
func (m *maker) expose(g state.Group, standby string) {
	m.unsafe, m.exposed = append(m.unsafe, g.ID), append(m.exposed, g.ID)
	m.incomplete = m.incomplete || g.Kind.Is(state.Replicated)
	// It is no fact of the basis, which is compared between versions and has the group's state.
	if text := fmt.Sprintf(lackedMessages, standby); m.v.State.HasMailboxes(g.ID) && !slices.Contains(m.p.Effects.Data, text) {
		m.p.Effects.Data = append(m.p.Effects.Data, text)
	}
	who := "worker " + standby + " is"
	if m.p.Recovery != nil {
		who = "some standbys are"
	}
	m.warn("%s not in sync with %s: records that were not replicated are lost", who, m.groupName(g))
}

// Admit refuses a run of a plan that is stale, or that assumes a node to be off whose name the
// operator has not given. now is the plan for the same request at this time.
func Admit(r api.PlanRun, now *Plan) error {
	if now.Recovery == nil {
		return Stale(r.Basis, now)
	}
	return cmp.Or(now.situation.CheckNames(r.Off), Stale(r.Basis, now), Confirmed(*now.Recovery, r.Off))
}

// CheckNames refuses to take a node for off that is up, or that is no member.
func (s Situation) CheckNames(off []string) error {
	for _, node := range off {
		switch {
		case node == s.Self:
			return api.Errorf(api.Conflict, "--off names other nodes, and %s is this one", node).
				Advise("nothing was changed; to go on without " + node + ", run 'bellwether recover' on another node")
		case s.isUp(node):
			return api.Errorf(api.Conflict, "node %s answers, so it is not off", node).Advise("nothing was changed; " + again)
		case !slices.Contains(s.Others, node):
			return api.Errorf(api.NotFound, "no node is called %.80q", node).Advise("name the nodes that the plan assumes to be off")
		}
	}
	return nil
}

// Discards reports whether the nodes that a recovery wants named are those whose changes it gives
// up. Otherwise it assumes them to be off.
func Discards(r api.Recovery) bool {
	return r.Action == api.RecoverByKeeping || r.Action == api.RecoverByRejoin
}

// Confirmed refuses a recovery unless the operator has named each node of its Off.
func Confirmed(r api.Recovery, named []string) error {
	missing := slices.DeleteFunc(slices.Clone(r.Off), func(node string) bool { return slices.Contains(named, node) })
	switch {
	case len(missing) == 0:
		return nil
	case Discards(r):
		return api.Errorf(api.Invalid, "the plan discards the changes that only %s, and that is not confirmed", are(missing, "has", "have")).
			Advise("read what it loses, then give --discard " + strings.Join(r.Off, ","))
	}
	return api.Errorf(api.Invalid, "the plan assumes that %s off, and that is not confirmed", are(missing, "is", "are")).
		Advise("make sure of it, then give --off " + strings.Join(r.Off, ","))
}
