package plan

import (
	"cmp"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

// on are the workers of a node.
func (m *maker) on(node string) []state.Worker {
	var out []state.Worker
	for w := range m.v.State.Workers() {
		if w.Node == node {
			out = append(out, w)
		}
	}
	return out
}

// drainNode empties a node, so that it can be stopped: first its workers, then
// the service addresses that it holds, then the lead.
func (m *maker) drainNode(n state.Node, r api.PlanRequest) error {
	if err := m.evacuate(n, r); err != nil {
		return err
	}
	if to := m.voteSuccessor(n.Name); to != "" {
		m.handOverVote(n.Name, to)
	} else {
		m.stepDown(n)
	}
	return nil
}

// evacuate drains the workers of a node, and moves the service addresses that it holds.
func (m *maker) evacuate(n state.Node, r api.PlanRequest) error {
	workers := m.on(n.Name)
	for _, w := range workers {
		if !m.dispensable(w, true) {
			return api.Errorf(api.Conflict, "no other node has a %s worker that is up and in service, and registrations need one", w.Kind).
				Advise("start, add or resume one first")
		}
	}
	m.unpaired(workers...)
	heirs := map[string]int{} // nodes to the users that go there
	for _, w := range workers {
		for _, g := range m.served(w.ID) {
			to := m.heir(g, r.Force)
			if to == "" {
				m.depends(g)
				m.unsafe = append(m.unsafe, g.ID)
				m.exposed = append(m.exposed, g.ID)
				m.warn("the group of %s has no standby that is up: its %s have to register again once node %s is stopped", g.Home, users(g.Users), n.Name)
				continue
			}
			if err := m.leave(g, to, r.Force); err != nil {
				return err
			}
			if t, ok := m.v.State.Worker(to); ok {
				heirs[t.Node] += g.Users + 1
			}
		}
	}
	for _, w := range workers {
		if err := m.mode(w, state.Drained); err != nil {
			return err
		}
	}
	if _, member := m.v.Controllers[n.Name]; member {
		m.p.Effects.Quorum = m.quorum(n.Name)
		if q := m.p.Effects.Quorum; q.Up < q.Needed && m.voteSuccessor(n.Name) == "" {
			m.warn("without node %s there is no quorum (%d of %d controllers): while it is stopped, new users cannot register, and workers whose standby is down serve nobody", n.Name, q.Up, q.Controllers)
		}
	}
	return m.moveAddresses(n, r.To, heirs)
}

// stepDown transfers the leadership if n has it. It comes last in a plan, because
// the leader runs the steps.
func (m *maker) stepDown(n state.Node) {
	if _, member := m.v.Controllers[n.Name]; !member {
		return
	}
	m.p.Basis["the leader"] = m.v.Leader
	if m.v.Leader == n.Name && m.quorum(n.Name).Up > 0 {
		m.step(Step{Transfer: &Transfer{}, move: &api.Move{What: "leader", From: n.Name}}, "transfer the leadership from %s to another controller", n.Name)
	}
}

// moveAddresses gives the service addresses that a node holds to another one.
func (m *maker) moveAddresses(n state.Node, to string, heirs map[string]int) error {
	fit := func(o state.Node) bool { return o.Name != n.Name && o.Fronts() && m.v.Up[o.Name] }
	if to != "" {
		err := m.node(to, func(o state.Node) error {
			if fit(o) {
				return nil
			}
			if o.Witness() {
				return onlyVotes(o)
			}
			return api.Errorf(api.Conflict, "node %s cannot hold the service addresses of node %s: they need another controller that is up", to, n.Name).
				Advise("name another one, or omit --to")
		})
		if err != nil {
			return err
		}
	}
	chosen := to == ""
	if chosen {
		for o := range m.v.State.Nodes() {
			if fit(o) && (to == "" || cmp.Or(cmp.Compare(m.trouble(to), m.trouble(o.Name)), cmp.Compare(heirs[o.Name], heirs[to])) > 0) {
				to = o.Name
			}
		}
	}
	for held := range m.v.State.HeldBy(n.Name) {
		if to == "" {
			m.warn("no other controller is up to take the service address of node %s", held.Name)
			return nil
		}
		if chosen && fit(held) && heirs[held.Name] > 0 && m.trouble(held.Name) <= m.trouble(to) && !failover.Manual(m.v.State, held.Name) {
			m.moveAddress(held, held.Name) // it would return by itself, and break the connections again
			continue
		}
		if err := m.checkHolder(n.Name, to); err != nil {
			return err
		}
		m.moveAddress(held, to)
	}
	m.switchMediaServerLast()
	return nil
}

// moveAddress moves the service addresses of n from their holder to another node.
func (m *maker) moveAddress(n state.Node, to string) {
	from := m.v.State.Holder(n.Name)
	m.p.Basis["service address of "+n.Name] = "held by " + from
	m.p.Effects.Addresses = append(m.p.Effects.Addresses, n.Name)
	m.step(Step{
		Command: &state.Command{MoveAddress: &state.MoveAddress{Node: n.Name, From: from, To: to}},
		undo:    &state.Command{MoveAddress: &state.MoveAddress{Node: n.Name, From: to, To: from}},
		move:    &api.Move{What: n.Service.String(), From: from, To: to},
	}, "move the service address %s of node %s from %s to %s", n.Service, n.Name, from, to)
	m.warnOfUnfit(to, fitness.Link)
	m.warn("phones on TCP or TLS lose their connection, and their calls may fail until they reconnect")
}

// replaced reports whether another worker can take new users of w's kind, on
// another node if that of w goes.
func (m *maker) replaced(w state.Worker, nodeGoes bool) bool {
	for o := range m.v.State.Workers() {
		if o.Kind == w.Kind && o.ID != w.ID && o.Mode != state.Drained && m.v.Workers[o.Node] && !(nodeGoes && o.Node == w.Node) {
			return true
		}
	}
	return false
}

// resumeNode takes the workers of a node back, and its service addresses.
func (m *maker) resumeNode(n state.Node) error {
	m.cancelRemoval(n)
	if holder := m.v.State.Holder(n.Name); holder != n.Name && (m.v.Up[n.Name] || !m.v.State.Leaving(n.Name)) {
		switch {
		case !m.v.Up[n.Name]:
			return api.Errorf(api.Conflict, "node %s is down", n.Name).Advise("start it first")
		case m.sheds(n.Name, holder):
			m.warn("%v", m.unfitHolder(n.Name))
			m.warn("its service address stays at %s until it is fit", holder)
		default:
			m.moveAddress(n, n.Name)
		}
	}
	m.warnOfUnfit(n.Name)
	m.endManual(n)
	for _, w := range m.on(n.Name) {
		if err := m.mode(w, ""); err != nil {
			return err
		}
	}
	for _, w := range m.on(n.Name) {
		if g, ok := m.v.State.Group(w.Group); ok && g.Serving != w.ID {
			m.warn("the group of %s is served by %s; it returns automatically, or with 'bellwether worker giveback %s'", w.ID, server(g), w.ID)
		}
	}
	return nil
}

// removeNode removes a node that is registered, but is not in the membership.
func (m *maker) removeNode(n state.Node, force bool) error {
	workers := m.on(n.Name)
	_, member := m.v.Controllers[n.Name]
	switch {
	case member:
		if err := m.removeController(n.Name); err != nil {
			return err
		}
	case m.v.Up[n.Name]:
		m.warn("node %s is up: stop it, or it will join again", n.Name)
	}
	for _, w := range workers {
		if err := m.empty(w, force); err != nil {
			return err
		}
		if _, said := m.v.State.Setting(WorkerSetting + w.ID); said { // a machine in its place has the workers of its configuration
			m.decide(w.ID, "", "clear the override of worker "+w.ID)
		}
		m.forget(w)
	}
	for held := range m.v.State.HeldBy(n.Name) {
		if held.Name != n.Name {
			return api.Errorf(api.Conflict, "node %s holds the service address of node %s", n.Name, held.Name).
				Advise("drain it first, with 'bellwether node drain " + n.Name + "'")
		}
	}
	m.endManual(n)
	m.p.Basis["node "+n.Name] = "there with " + Plural(len(workers), "worker")
	m.step(Step{Command: &state.Command{RemoveNode: &state.RemoveNode{Name: n.Name, Out: n.Controller}}}, "remove node %s", n.Name)
	return nil
}

// removeController takes a controller that is gone for good out of those that
// count, so that a majority of the others is enough.
func (m *maker) removeController(name string) error {
	_, member := m.v.Controllers[name]
	switch {
	case !member:
		return api.Errorf(api.NotFound, "no controller is called %q", name).Advise("list them with 'bellwether controller list'")
	case len(m.v.Controllers) == 1:
		return api.Errorf(api.Conflict, "%s is the only controller", name)
	case m.v.Up[name]:
		return api.Errorf(api.Conflict, "controller %s is up", name).
			Advise("run 'bellwether node drain " + name + "' and stop it first")
	}
	left := m.quorum(name)
	if m.v.Controllers[name] {
		left.Controllers--
		left.Needed = left.Controllers/2 + 1
	}
	m.p.Effects.Quorum = left
	m.p.Basis["the leader"] = m.v.Leader
	m.p.Basis["controller "+name] = "away"
	if left.Up-left.Needed < 1 {
		m.warn("with %s up and a quorum of %d, none may fail until another one joins", Plural(left.Up, "controller"), left.Needed)
	}
	m.warn("never start %s again with its old data; it can rejoin as a controller by 'bellwether recover'", name)
	m.step(Step{Remove: &Remove{Controller: name}}, "remove controller %s: it no longer counts for the quorum", name)
	return nil
}
