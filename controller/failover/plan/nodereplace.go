package plan

import (
	"cmp"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// replaceNode revokes a node's certificate, so that another machine can take its place. The
// node is cut off at once, so it can neither run the plan nor report the result.
func (m *maker) replaceNode(n state.Node, r api.PlanRequest) error {
	revoke := membership.Replace(n.Name, time.UnixMilli(m.v.At))
	if err := cmp.Or(m.checkReplace(n, revoke), m.checkRestore(n.Name, r.Force), m.checkCAKey(n)); err != nil {
		return err
	}
	if n.Witness() {
		m.replaceWitness(n, revoke)
		return nil
	}
	if err := cmp.Or(m.checkMailboxes(n, r.Force), m.checkCallRecords(n), m.checkStandbys(r.Force, m.on(n.Name)...)); err != nil {
		return err
	}
	for _, g := range m.groupsAt(n) {
		if !g.MayHaveRecords() || m.v.Up[n.Name] && m.heir(g, r.Force) != "" {
			continue
		}
		if !r.Force {
			return api.Errorf(api.Conflict, "the group of %s has not failed over, so its records would be lost with node %s", g.Home, n.Name).
				Advise("see its standby in 'bellwether worker list'").OrForce()
		}
		m.unsafe, m.exposed = append(m.unsafe, g.ID), append(m.exposed, g.ID)
	}
	m.p.Basis["node "+n.Name] = "down"
	if m.v.Up[n.Name] {
		m.p.Basis["node "+n.Name] = "up"
		if err := m.evacuate(n, r); err != nil {
			return err
		}
	}
	m.step(Step{Change: revoke}, "revoke the certificate of %s; its name, its workers and the service address %s stay", n.Name, n.Service)
	if m.v.Leader == n.Name {
		m.warn("%s transfers the leadership first", n.Name)
	}
	m.warn("next: run 'bellwether cluster token %s', join the new machine with that token, then run 'bellwether node resume %[1]s'", n.Name)
	return nil
}

func (m *maker) checkReplace(n state.Node, revoke membership.Change) error {
	m.p.Effects.Quorum = m.quorum(n.Name)
	_, err := revoke.Apply(m.v.Membership)
	switch q := m.p.Effects.Quorum; {
	case len(m.v.Membership.Members) == 1:
		return api.Errorf(api.Conflict, "%s is the only node", n.Name).Advise("add the new machine under another name, then remove " + n.Name)
	case m.v.State.Leaving(n.Name):
		return leaving(n.Name)
	case err != nil:
		return api.Errorf(api.Conflict, "%v", err)
	case q.Up < q.Needed:
		return m.noQuorum(n.Name)
	case m.v.Self == n.Name:
		return api.Errorf(api.Conflict, "node %s cannot revoke its own certificate", n.Name).Advise("run this on another node")
	}
	return nil
}
