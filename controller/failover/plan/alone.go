package plan

import (
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// alone lets a worker go on that neither the controllers nor its standby let
// serve, as they are gone. It needs no leader, and refuses
// to be made where there is one.
func (m *maker) alone(w state.Worker, on bool) error {
	id := w.ID
	switch {
	case on && m.v.Leader != "":
		return api.Errorf(api.Conflict, "the cluster has a quorum, and %s is the leader", m.v.Leader).
			Advise("move its groups with 'bellwether worker failover " + id + "'")
	case w.Node != m.v.Self: // which knows only whether its own workers serve alone
		return api.Errorf(api.Conflict, "worker %s is on node %s, this is %s", id, w.Node, m.v.Self).Advise("run this on node " + w.Node)
	}
	is := "not alone"
	if m.v.Alone[id] {
		is = "serves alone"
	}
	m.p.Basis["worker "+id] = is
	if !on {
		if m.v.Alone[id] {
			m.step(Step{Alone: &Alone{Worker: id}}, "make %s depend on the quorum or its standby again", id)
		}
		return nil
	}
	groups := m.served(id)
	g, _ := m.v.State.Group(w.Group)
	switch {
	case len(groups) == 0:
		return api.Errorf(api.Conflict, "worker %s is not active; its group is served by %s", id, server(g)).
			Advise("if the other nodes are lost permanently, see 'bellwether cluster recover --help'")
	case m.v.Alone[id]:
		return nil
	}
	for _, g := range groups {
		m.depends(g)
		m.unsafe = append(m.unsafe, g.ID)
		m.warn("registrations and calls of %s are not replicated until the other nodes are up", m.groupName(g))
	}
	m.warnOfTheRest()
	m.warn("make sure that the other nodes are down: if they still have a quorum, two workers serve the same users (split brain)")
	m.warn("this ends automatically when the quorum returns, or when this node's front process exits")
	m.step(Step{Alone: &Alone{Worker: id, On: true}}, "let %s on node %s serve alone", id, w.Node)
	return nil
}

// allAlone does that for each worker of this node that serves something.
func (m *maker) allAlone(on bool) error {
	none := true
	for _, w := range m.on(m.v.Self) {
		if on && len(m.served(w.ID)) == 0 {
			continue
		}
		none = false
		if err := m.alone(w, on); err != nil {
			return err
		}
	}
	if none && on {
		return api.Errorf(api.Conflict, "no worker of node %s is active", m.v.Self).Advise("see 'bellwether worker list'")
	}
	return nil
}
