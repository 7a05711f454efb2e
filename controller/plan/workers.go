package plan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/state"
)

// leave moves one group from its server to another worker, and counts what that does.
func (m *maker) leave(g state.Group, to string, force bool) error {
	m.depends(g)
	target, ok := m.v.State.Worker(to)
	if !ok {
		return api.Errorf(api.Conflict, "worker %s is unknown", to)
	}
	safe, calls := g.Synced && g.Standby() == to, Plural(m.calls(g.ID), "call")
	switch {
	case target.Mode == state.Drained && !force:
		return api.Errorf(api.Conflict, "worker %s, which would serve the group of %s, is drained", to, g.Home).
			Advise("resume it with 'bellwether worker resume " + to + "'").OrForce()
	case !m.v.Workers[target.Node]: // by force, too: nobody would serve it
		return m.absent(g, target)
	case g.Serving == "" && !force:
		return api.Errorf(api.Conflict, "nobody serves the group of %s, and worker %s may not hold all of it: %s and their calls might be lost", g.Home, to, users(g.Users)).
			Advise("start the node of worker " + g.Last + ", which served it last").OrForce()
	case !safe && !force:
		return api.Errorf(api.Conflict, "worker %s is not in sync with the group of %s: %s and %s might be lost", to, g.Home, users(g.Users), calls).
			Advise("wait until 'bellwether worker list' shows it in sync").OrForce()
	}
	m.p.Effects.Users += g.Users
	m.moved = append(m.moved, g.ID)
	if !safe {
		m.p.Effects.Exposed += g.Users
		m.exposed = append(m.exposed, g.ID)
		m.warn("worker %s is not in sync with the group of %s: what it does not hold is lost", to, g.Home)
	}
	from := g.Serving
	if from == "" {
		from = "nobody"
	}
	move := &api.Move{What: g.Home, Kind: string(g.Kind), From: g.Serving, To: to, Users: g.Users, Calls: m.calls(g.ID)}
	m.step(Step{Switch: &Switch{Group: g.ID, From: g.Serving, To: to, Epoch: g.Epoch, Forced: force}, move: move},
		"switch the group of %s (%s, %s) from %s to %s on node %s", g.Home, users(g.Users), calls, from, to, target.Node)
	return nil
}

// absent says that a worker cannot be given a group, since it is not there.
func (m *maker) absent(g state.Group, to state.Worker) error {
	server, _ := m.v.State.Worker(cmp.Or(g.Serving, g.Last))
	if server.ID == to.ID || m.v.Workers[server.Node] {
		err := api.Errorf(api.Conflict, "worker %s, which would serve the group of %s, is not connected", to.ID, g.Home).Advise("start node " + to.Node)
		if slices.Contains([]string{api.WorkerDrain, api.NodeDrain, api.NodeFailover}, m.p.Request.Kind) {
			err = err.OrForce()
			err.WhatToDo += ", and " + server.ID + " goes on with it"
		}
		return err
	}
	return api.Errorf(api.Conflict, "neither worker %s nor %s, which back each other up for the group of %s, is connected: nobody can serve it", server.ID, to.ID, g.Home).
		Advise("start node " + server.Node + " or " + to.Node + "; if both are lost its users are assigned to other workers when their phones register again")
}

// heir is the standby of a group whose server is drained. By force the group stays
// where it is if that one is not there, as it does if there is none ("").
func (m *maker) heir(g state.Group, force bool) string {
	if w, _ := m.v.State.Worker(g.Standby()); m.v.Workers[w.Node] || !force {
		return w.ID
	}
	return ""
}

// served are the groups that a worker serves now.
func (m *maker) served(id string) []state.Group {
	var out []state.Group
	for g := range m.v.State.Groups() {
		if g.Serving == id {
			out = append(out, g)
		}
	}
	return out
}

// unserved are the groups that nobody serves and this worker served last, and its
// own one.
func (m *maker) unserved(w state.Worker) []state.Group {
	var out []state.Group
	for g := range m.v.State.Groups() {
		if g.Serving == "" && (g.Last == w.ID || g.ID == w.Group) {
			out = append(out, g)
		}
	}
	return out
}

func (m *maker) failover(w state.Worker, force bool) error {
	groups := m.served(w.ID)
	if len(groups) == 0 {
		groups = m.unserved(w)
	}
	if len(groups) == 0 {
		g, _ := m.v.State.Group(w.Group)
		return api.Errorf(api.Conflict, "worker %s serves nothing now; its group is served by %s", w.ID, server(g)).
			Advise("bring it back with 'bellwether worker giveback " + w.ID + "'")
	}
	for _, g := range groups {
		was := g
		if g.Serving == "" {
			was.Serving = g.Last
		}
		to := was.Standby()
		if to == "" {
			return api.Errorf(api.Conflict, "the group of %s has no standby", g.Home).Advise("look at 'bellwether worker list'; a pair needs two nodes with workers of a kind")
		}
		if err := m.leave(g, to, force); err != nil {
			return err
		}
	}
	m.returns(w)
	return nil
}

// returns warns that the cluster gives a group back by itself.
func (m *maker) returns(w state.Worker) {
	if v, _ := m.v.State.Setting(state.GivebackSetting); v != "manual" && w.Mode == "" && !failover.Manual(m.v.State, w.Node) {
		m.warn("its group goes back to %s by itself when it has been in order for a minute; 'bellwether worker pause %s' or the setting %s=manual keeps it away", w.ID, w.ID, state.GivebackSetting)
	}
}

func server(g state.Group) string {
	if g.Serving == "" {
		return "nobody"
	}
	return g.Serving
}

func (m *maker) giveback(w state.Worker, force bool) error {
	g, ok := m.v.State.Group(w.Group)
	if !ok {
		return api.Errorf(api.Internal, "worker %s has no group", w.ID)
	}
	if g.Serving == w.ID {
		m.depends(g)
		return nil // it is there already
	}
	return m.leave(g, w.ID, force)
}

// spare refuses to do without the last worker of a kind that registrations need.
func (m *maker) spare(w state.Worker) error {
	if m.dispensable(w, false) {
		return nil
	}
	return api.Errorf(api.Conflict, "no %s worker but %s is connected and in service: nobody could register any more", w.Kind, w.ID).
		Advise("start, add or resume another one first")
}

// unpaired warns of workers that have no standby without those that go: all of their
// kind that are left are on one node.
func (m *maker) unpaired(gone ...state.Worker) {
	goes := map[string]bool{}
	for _, w := range gone {
		goes[w.ID] = true
	}
	var alone []string
	for _, w := range gone {
		var left []string
		nodes := map[string]bool{}
		for o := range m.v.State.Workers() {
			if o.Kind == w.Kind && !goes[o.ID] && o.Mode != state.Drained && m.v.Workers[o.Node] {
				left, nodes[o.Node] = append(left, o.ID), true
			}
		}
		if len(nodes) == 1 {
			alone = append(alone, left...)
		}
	}
	slices.Sort(alone)
	if alone = slices.Compact(alone); len(alone) > 0 {
		m.warn("until it is resumed nobody backs up %s: do not stop the nodes they are on", strings.Join(alone, ", "))
	}
}

// drain moves everything off a worker. The groups go first: what is drained the
// cluster would move by itself.
func (m *maker) drain(w state.Worker, force bool) error {
	if err := m.spare(w); err != nil {
		return err
	}
	m.unpaired(w)
	for _, g := range m.served(w.ID) {
		to := m.heir(g, force)
		if to == "" {
			m.depends(g)
			m.warn("the group of %s has no standby that is connected: %s stays its server until its users have registered elsewhere", g.Home, w.ID)
			continue
		}
		if err := m.leave(g, to, force); err != nil {
			return err
		}
	}
	g, _ := m.v.State.Group(w.Group)
	if g.Users > 0 && w.Mode != state.Drained {
		m.warn("%s of %s are assigned to other workers when they register next", users(g.Users), w.ID)
	}
	return m.mode(w, state.Drained)
}

// mode sets what an operator says about a worker.
func (m *maker) mode(w state.Worker, mode state.Mode) error {
	m.dependsOnMode(w)
	switch {
	case w.Mode == mode:
		return nil
	case mode == state.Paused && w.Mode == state.Drained:
		return api.Errorf(api.Conflict, "worker %s is drained: paused it would get new users again", w.ID).
			Advise("if it is to serve, first 'bellwether worker resume " + w.ID + "'")
	}
	text := map[state.Mode]string{
		state.Drained: "give %s no new users, and let it take nothing over",
		state.Paused:  "decide nothing by itself about %s: no takeover of its groups, none to it",
		"":            "take %s back into service",
	}[mode]
	if mode == state.Paused {
		m.warn("while %s is paused, nobody takes its users over when it fails", w.ID)
	}
	m.step(Step{
		Command: &state.Command{SetMode: &state.SetMode{Worker: w.ID, Mode: mode, By: m.v.By, At: m.v.At}},
		undo:    &state.Command{SetMode: &state.SetMode{Worker: w.ID, Mode: w.Mode, By: w.ModeBy, At: w.ModeAt}},
	}, text, w.ID)
	return nil
}

func (m *maker) add(r api.PlanRequest) error {
	kind := state.Kind(r.WorkerKind)
	switch {
	case !kind.Valid():
		return api.Errorf(api.Invalid, "%q is no kind of worker", r.WorkerKind).Advise("write --kind " + state.KindNames(0))
	case r.Node == "":
		return api.Errorf(api.Invalid, "the worker %s needs a node", r.Target).Advise("write --node NODE")
	}
	if w, ok := m.v.State.Worker(r.Target); ok {
		return api.Errorf(api.Conflict, "worker %s exists, as %s on node %s", w.ID, w.Kind, w.Node).Advise("choose another ID")
	}
	m.p.Basis["worker "+r.Target] = "not there"
	return m.node(r.Node, func(n state.Node) error {
		if kind.Is(state.SIPEntry) && n.Port(kind) == 0 {
			return api.Errorf(api.Conflict, "node %s has no port for %s workers", n.Name, kind)
		}
		if !m.v.Up[n.Name] {
			m.warn("node %s is not connected: the worker begins when it is", n.Name)
		}
		m.decide(r.Target, Added, "let node "+n.Name+" run "+r.Target+", also if its configuration does not list it")
		m.step(Step{Command: &state.Command{PutWorker: &state.Worker{ID: r.Target, Kind: kind, Node: n.Name}}},
			"add worker %s (%s) on node %s; its process begins to serve at once", r.Target, kind, n.Name)
		return nil
	})
}

func (m *maker) remove(w state.Worker, force bool) error {
	if w.Mode != state.Drained {
		if err := m.spare(w); err != nil {
			return err
		}
	}
	if err := m.empty(w, force); err != nil {
		return err
	}
	// First, since a node whose configuration lists it would add it again at once.
	m.decide(w.ID, Removed, "keep node "+w.Node+" from running "+w.ID+" again, also if its configuration lists it")
	m.forget(w)
	return nil
}

// forget removes a worker that empty lets go.
func (m *maker) forget(w state.Worker) {
	g, _ := m.v.State.Group(w.Group)
	c := &state.Command{RemoveWorker: &state.RemoveWorker{ID: w.ID, Unserved: g.MayHaveRecords()}}
	if g.Kind.RecordsOnly() {
		m.exposed = append(m.exposed, g.ID)
		m.step(Step{Command: c}, "remove worker %s and its group, and delete the group's records", w.ID)
		return
	}
	if g.Users == 0 {
		m.step(Step{Command: c}, "remove worker %s and its empty group", w.ID)
		return
	}
	m.step(Step{Command: c}, "end the assignments of the %s of %s, whom nobody serves, and remove the worker and its group", users(g.Users), w.ID)
	m.p.Effects.Exposed += g.Users
}

// empty refuses to remove a worker that has users, by force only if somebody
// serves them, or that serves others.
func (m *maker) empty(w state.Worker, force bool) error {
	g, _ := m.v.State.Group(w.Group)
	m.depends(g)
	m.dependsOnMode(w)
	if g.Users > 0 && !(force && g.Serving == "") {
		err := api.Errorf(api.Conflict, "worker %s still has %s", w.ID, users(g.Users))
		switch {
		case g.Serving == "":
			return err.Advise("nobody serves them: wait until they have registered elsewhere").OrForce()
		case w.Mode == state.Drained:
			return err.Advise("wait: each of them is assigned elsewhere when the phone registers next")
		}
		return err.Advise("drain it with 'bellwether worker drain " + w.ID + "' and wait until they have registered elsewhere")
	}
	if err := m.checkRecords(w, g, force); err != nil {
		return err
	}
	for _, o := range m.served(w.ID) {
		if o.ID != w.Group {
			return api.Errorf(api.Conflict, "worker %s serves the group of %s", w.ID, o.Home).Advise("fail it over first, with 'bellwether worker failover " + w.ID + "'")
		}
	}
	for o := range m.v.State.Groups() {
		if o.Standby() == w.ID && o.ID != w.Group {
			m.depends(o)
			m.warn("the group of %s loses its standby until it is paired anew", o.Home)
		}
	}
	return nil
}

// decide notes what an operator says about a worker, whatever the configuration
// of its node lists.
func (m *maker) decide(worker, what, text string) { m.set(WorkerSetting+worker, what, text) }

func (m *maker) set(name, what, text string) {
	old, _ := m.v.State.Setting(name)
	m.step(Step{
		Command: &state.Command{Set: &state.Set{Name: name, Value: what}},
		undo:    &state.Command{Set: &state.Set{Name: name, Value: old}},
	}, "%s", text)
}

func (m *maker) transfer(to string) error {
	if m.v.Leader == "" {
		return api.Errorf(api.NoLeader, "there is no leader to hand over").Advise("look at 'bellwether status'")
	}
	m.p.Basis["the leader"] = m.v.Leader
	votes, known := m.v.Controllers[to]
	switch {
	case len(m.v.Controllers) == 1:
		return api.Errorf(api.Conflict, "%s is the only controller: there is none to hand the lead to", m.v.Leader)
	case to == m.v.Leader:
		return nil
	case to != "" && !known:
		return api.Errorf(api.NotFound, "no controller is called %q", to).Advise("list them with 'bellwether controller list'")
	case to != "" && !m.v.Up[to]:
		return api.Errorf(api.Conflict, "controller %s is not connected", to).Advise("look at 'bellwether controller list'")
	case to != "" && !votes:
		return api.Errorf(api.Conflict, "controller %s has no vote: it is still fetching what it missed", to).Advise("wait until 'bellwether controller list' shows that it votes")
	case m.p.Effects.Quorum.Up < 2:
		return api.Errorf(api.Conflict, "no other controller is connected").Advise("look at 'bellwether controller list'")
	}
	whom := to
	if whom == "" {
		whom = "the controller that is most up to date"
	}
	m.step(Step{Transfer: &Transfer{To: to}, move: &api.Move{What: "leader", From: m.v.Leader, To: to}}, "hand the lead over from %s to %s", m.v.Leader, whom)
	return nil
}
