package plan

import (
	"cmp"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/state"
)

// failoverNode moves the groups, the service addresses and the leadership off a node.
// Unlike a drained node, it remains a standby and its groups get new users.
func (m *maker) failoverNode(n state.Node, r api.PlanRequest) error {
	groups := m.groupsAt(n)
	if err := m.checkFailover(n, groups, r.Force); err != nil {
		return err
	}
	// First, so that nothing returns while the later steps run.
	m.beginManual(n)
	heirs := map[string]int{}
	for _, g := range groups {
		last := g
		last.Serving = cmp.Or(g.Serving, g.Last)
		to, ok := m.v.State.Worker(m.heir(last, r.Force))
		if !ok {
			m.depends(g)
			m.warn("the group of %s stays on %s: it has no standby that is up", g.Home, n.Name)
			continue
		}
		if err := m.leave(g, to.ID, r.Force); err != nil {
			return err
		}
		heirs[to.Node] += g.Users + 1
		if failover.Manual(m.v.State, to.Node) {
			m.warn("node %s is failed over too, but has the standby and becomes active again", to.Node)
		}
	}
	if len(groups) > 0 && len(heirs) == 0 {
		return api.Errorf(api.Conflict, "no group on node %s has a standby that is up", n.Name).
			Advise("start or add a worker of the same kind on another node")
	}
	if err := m.moveAddresses(n, r.To, heirs); err != nil {
		return err
	}
	m.stepDown(n)
	if slices.ContainsFunc(m.on(n.Name), func(w state.Worker) bool { return w.Kind == state.PN }) {
		m.warn("the PN of node %s stays in its ring", n.Name)
	}
	return nil
}

// groupsAt lists the groups that the workers of a node serve, or were the last to serve.
// That of a PN is left out: the PN keeps running in its ring, and needs its group to do so.
func (m *maker) groupsAt(n state.Node) (groups []state.Group) {
	for g := range m.v.State.Groups() {
		if w, _ := m.v.State.Worker(cmp.Or(g.Serving, g.Last)); w.Node == n.Name && g.Kind != state.PN {
			groups = append(groups, g)
		}
	}
	return groups
}

func (m *maker) checkFailover(n state.Node, groups []state.Group, force bool) error {
	switch {
	case n.Witness():
		return onlyVotes(n)
	case len(slices.Collect(m.v.State.Nodes())) == 1:
		return api.Errorf(api.Conflict, "%s is the only node, so there is no standby to fail over to", n.Name).
			Advise("add a node first; see 'bellwether cluster token --help'")
	case m.v.Up[n.Name]:
	case len(groups) == 0:
		return api.Errorf(api.Conflict, "node %s is down, and its groups have already failed over", n.Name).
			Advise("start it, then run 'bellwether node giveback " + n.Name + "'")
	case !force:
		return api.Errorf(api.Conflict, "node %s is down and cannot hand its groups over", n.Name).
			Advise("start it, or wait for the automatic failover").OrForce()
	}
	return nil
}

// givebackNode returns a node's own groups and service addresses, after a planned
// failover or a crash. The leadership stays where it is.
func (m *maker) givebackNode(n state.Node, force bool) error {
	workers := m.on(n.Name)
	inService := slices.DeleteFunc(slices.Clone(workers), func(w state.Worker) bool { return w.Mode == state.Drained })
	switch {
	case !m.v.Up[n.Name]:
		return api.Errorf(api.Conflict, "node %s is down", n.Name).Advise("start it first")
	case len(workers) > 0 && len(inService) == 0:
		return api.Errorf(api.Conflict, "node %s is drained", n.Name).Advise("run 'bellwether node resume " + n.Name + "' first")
	}
	// Before the groups: after a crash the leader moves the address as soon as they are back.
	if holder := m.v.State.Holder(n.Name); holder != n.Name {
		if err := m.checkHolder(holder, n.Name); err != nil {
			return err
		}
		m.moveAddress(n, n.Name)
	}
	for _, w := range workers {
		if w.Mode == state.Drained {
			m.warn("worker %s is drained and does not get its group back", w.ID)
		} else if err := m.giveback(w, force); err != nil {
			return err
		}
	}
	m.warnOfUnfit(n.Name)
	m.endManual(n)
	return nil
}

func (m *maker) beginManual(n state.Node) {
	if !failover.Manual(m.v.State, n.Name) {
		m.set(failover.ManualSetting+n.Name, cmp.Or(m.v.By, "operator"), "suspend automatic giveback to "+n.Name)
	}
}

func (m *maker) endManual(n state.Node) {
	if failover.Manual(m.v.State, n.Name) {
		m.set(failover.ManualSetting+n.Name, "", "clear the failover of "+n.Name)
	}
}
