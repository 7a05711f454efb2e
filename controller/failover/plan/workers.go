package plan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

// leave moves one group from its server to another worker, and counts what that does.
func (m *maker) leave(g state.Group, to string, force bool) error {
	m.depends(g)
	target, ok := m.v.State.Worker(to)
	if !ok {
		return api.Errorf(api.Conflict, "worker %s is unknown", to)
	}
	count := m.calls(g.ID) + m.v.MediaCalls[g.ID]
	safe, calls := g.Synced && g.Standby() == to, Plural(count, "call")
	switch worse := m.checkServer(g, target, force); {
	case target.Mode == state.Drained && !force:
		return api.Errorf(api.Conflict, "worker %s, which would serve the group of %s, is drained", to, g.Home).
			Advise("resume it with 'bellwether worker resume " + to + "'").OrForce()
	case !m.v.Workers[target.Node]: // by force, too: nobody would serve it
		return m.absent(g, target)
	case worse != nil:
		return worse
	case g.Serving == "" && !force:
		return api.Errorf(api.Conflict, "the group of %s has no active worker, and worker %s may be out of sync: %s and their calls might be lost", g.Home, to, users(g.Users)).
			Advise("start the node of worker " + g.Last + ", which served it last").OrForce()
	case !safe && !force:
		return api.Errorf(api.Conflict, "worker %s is not in sync with the group of %s: %s and %s might be lost", to, g.Home, users(g.Users), calls).
			Advise("wait until 'bellwether worker list' shows it in sync").OrForce()
	}
	m.moved = append(m.moved, g.ID)
	m.warnOfUnfit(target.Node)
	if !m.complete(g, target) {
		m.expose(g, to)
	}
	move := &api.Move{What: g.Home, Kind: string(g.Kind), From: g.Serving, To: to, Users: g.Users, Calls: count}
	m.step(Step{Switch: &Switch{Group: g.ID, From: g.Serving, To: to, Epoch: g.Epoch, Forced: force}, move: move},
		"switch the group of %s (%s, %s) from %s to %s on node %s", g.Home, users(g.Users), calls, server(g), to, target.Node)
	return nil
}

// absent says that a worker cannot be given a group, since it is not there.
func (m *maker) absent(g state.Group, to state.Worker) error {
	server, _ := m.v.State.Worker(cmp.Or(g.Serving, g.Last))
	if server.ID == to.ID || m.v.Workers[server.Node] {
		err := api.Errorf(api.Conflict, "worker %s, which would serve the group of %s, is down", to.ID, g.Home).Advise("start node " + to.Node)
		if slices.Contains([]string{api.WorkerDrain, api.NodeDrain, api.NodeFailover}, m.p.Request.Kind) {
			err = err.OrForce()
			err.WhatToDo += ", and " + server.ID + " keeps the group"
		}
		return err
	}
	return api.Errorf(api.Conflict, "worker %s and its standby %s are both down, so the group of %s has no service", server.ID, to.ID, g.Home).
		Advise("start node " + server.Node + " or " + to.Node + "; if both are lost, its users are assigned to other workers when their phones register again")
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
		return api.Errorf(api.Conflict, "worker %s is not active; its group is served by %s", w.ID, server(g)).
			Advise("bring it back with 'bellwether worker giveback " + w.ID + "'")
	}
	for _, g := range groups {
		was := g
		if g.Serving == "" {
			was.Serving = g.Last
		}
		to := was.Standby()
		if to == "" {
			return api.Errorf(api.Conflict, "the group of %s has no standby", g.Home).Advise("add a worker of the same kind on another node; see 'bellwether worker list'")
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
		m.warn("the group returns automatically once %s has been in sync for a minute; 'bellwether worker pause %s' or the setting %s=manual prevents that", w.ID, w.ID, state.GivebackSetting)
	}
}

func server(g state.Group) string {
	if g.Serving == "" {
		return "no worker"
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
	return api.Errorf(api.Conflict, "%[2]s is the only %[1]s worker that is up and in service, and registrations need one", w.Kind, w.ID).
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
		m.warn("this leaves %s without a standby until the resume: keep the remaining nodes up", strings.Join(alone, ", "))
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
			m.warn("the group of %s has no standby that is up: %s stays active until its users have registered elsewhere", g.Home, w.ID)
			continue
		}
		if err := m.leave(g, to, force); err != nil {
			return err
		}
	}
	g, _ := m.v.State.Group(w.Group)
	if g.Users > 0 && w.Mode != state.Drained {
		m.warn("%s of %s are assigned to other workers when they re-register", users(g.Users), w.ID)
	}
	return m.mode(w, state.Drained)
}

// mode sets what an operator says about a worker.
func (m *maker) mode(w state.Worker, mode state.Mode) error {
	m.dependsOnMode(w)
	switch {
	case w.Mode == mode:
		return nil
	case mode != state.Drained && m.v.State.Leaving(w.Node) && m.p.Request.Kind != api.NodeResume:
		return leaving(w.Node)
	case mode == state.Paused && w.Mode == state.Drained:
		return api.Errorf(api.Conflict, "worker %s is drained, and pausing it would give it new users again", w.ID).
			Advise("run 'bellwether worker resume " + w.ID + "' first")
	}
	text := map[state.Mode]string{
		state.Drained: "drain %s: stop assigning users to it and using it as a standby",
		state.Paused:  "pause automatic failover from and to %s",
		"":            "put %s back into service",
	}[mode]
	if mode == state.Paused {
		m.warn("while %s is paused, its standby does not take over if it fails", w.ID)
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
		return api.Errorf(api.Invalid, "%q is not a kind of worker", r.WorkerKind).Advise("write --kind " + state.KindNames(0))
	case r.Node == "":
		return api.Errorf(api.Invalid, "the worker %s needs a node", r.Target).Advise("write --node NODE")
	}
	if w, ok := m.v.State.Worker(r.Target); ok {
		return api.Errorf(api.Conflict, "worker %s exists, as %s on node %s", w.ID, w.Kind, w.Node).Advise("choose another ID")
	}
	m.p.Basis["worker "+r.Target] = "not there"
	return m.node(r.Node, func(n state.Node) error {
		if m.v.State.Leaving(n.Name) {
			return leaving(n.Name)
		}
		if n.Witness() {
			return onlyVotes(n)
		}
		if kind.Is(state.SIPEntry) && n.Port(kind) == 0 {
			return api.Errorf(api.Conflict, "node %s has no port for %s workers", n.Name, kind)
		}
		if !m.v.Up[n.Name] {
			m.warn("node %s is down: the worker starts when the node is up", n.Name)
		}
		m.decide(r.Target, Added, "let node "+n.Name+" run "+r.Target+", even if its configuration does not list it")
		m.step(Step{Command: &state.Command{PutWorker: &state.Worker{ID: r.Target, Kind: kind, Node: n.Name}}},
			"add worker %s (%s) on node %s; it becomes active at once", r.Target, kind, n.Name)
		return nil
	})
}

func (m *maker) remove(w state.Worker, force bool) error {
	if w.Mode != state.Drained {
		if err := m.spare(w); err != nil {
			return err
		}
	}
	if err := cmp.Or(m.empty(w, force), m.checkStandbys(force, w)); err != nil {
		return err
	}
	// First, since a node whose configuration lists it would add it again at once.
	m.decide(w.ID, Removed, "keep node "+w.Node+" from running "+w.ID+" again, even if its configuration lists it")
	m.leaveVoicemailToOperator(w)
	m.forget(w)
	return nil
}

// forget removes a worker that empty lets go.
func (m *maker) forget(w state.Worker) {
	if m.rehome(w) {
		return
	}
	g, _ := m.v.State.Group(w.Group)
	c := &state.Command{RemoveWorker: &state.RemoveWorker{ID: w.ID, Unserved: g.MayHaveRecords()}}
	b, inUse := m.mailboxes()
	if g.ID == b.ID && !inUse && m.v.AudioStored {
		m.lose("the mailboxes that are set aside, with their messages")
	}
	if g.Kind.RecordsOnly() && (g.Kind != state.Voicemail || g.ID == b.ID) {
		m.exposed = append(m.exposed, g.ID)
		m.step(Step{Command: c}, "remove worker %s and its group, and delete the group's records", w.ID)
		return
	}
	if g.Users == 0 {
		m.step(Step{Command: c}, "remove worker %s and its empty group", w.ID)
		return
	}
	m.step(Step{Command: c}, "unassign the %s of %s, whose group has no service, and remove the worker and its group", users(g.Users), w.ID)
	m.unsafe = append(m.unsafe, g.ID)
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
			return err.Advise("their group has no service: wait until they have registered elsewhere").OrForce()
		case w.Mode == state.Drained:
			return err.Advise("wait: each of them is assigned elsewhere when the phone re-registers")
		}
		return err.Advise("drain it with 'bellwether worker drain " + w.ID + "' and wait until they have registered elsewhere")
	}
	m.warnOfTrunks(w)
	if err := m.checkGuests(w, force); err != nil {
		return err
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
			m.warn("the group of %s loses its standby until it is paired again", o.Home)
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
		return api.Errorf(api.NoLeader, "there is no leader").Advise("see 'bellwether status'")
	}
	m.p.Basis["the leader"] = m.v.Leader
	votes, known := m.v.Controllers[to]
	switch {
	case len(m.v.Controllers) == 1:
		return api.Errorf(api.Conflict, "%s is the only controller", m.v.Leader)
	case to == m.v.Leader:
		return nil
	case to != "" && !known:
		return api.Errorf(api.NotFound, "no controller is called %q", to).Advise("list them with 'bellwether controller list'")
	case to != "" && !m.v.Up[to]:
		return api.Errorf(api.Conflict, "controller %s is down", to).Advise("see 'bellwether controller list'")
	case to != "" && !votes:
		return api.Errorf(api.Conflict, "node %s is a non-voter, and cannot be the leader", to).Advise("choose a voter from 'bellwether controller list'")
	case m.p.Effects.Quorum.Up < 2:
		return api.Errorf(api.Conflict, "no other voter is up").Advise("see 'bellwether controller list'")
	}
	if n, _ := m.v.State.Node(to); n.Witness() {
		m.warn("%s is a witness, and passes the leadership on after a few seconds", to)
	}
	m.warnOfUnfit(to, fitness.Disk)
	whom := to
	if whom == "" {
		whom = "the most up-to-date controller"
	}
	m.step(Step{Transfer: &Transfer{To: to}, move: &api.Move{What: "leader", From: m.v.Leader, To: to}}, "transfer the leadership from %s to %s", m.v.Leader, whom)
	return nil
}
