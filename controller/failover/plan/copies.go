package plan

import (
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// A copy counts only if its node confirms it now. What the cluster state says of a copy may be
// older than the loss of a disk, so plans ask this file, and not the state.

// Copies is what the nodes have confirmed for a plan, beside View.Processes.
type Copies struct {
	// CallRecords is the status of the node that the plan does without. It includes missed web calls.
	CallRecords state.CallRecordStatus
	// NoLog are the nodes that are linked, but whose controller does not confirm a Raft log.
	NoLog map[string]bool
	// Inactive are the groups of which the active worker does not say that it serves them.
	Inactive map[state.GroupID]bool
	// Uncompared are the groups whose active worker has not heard its standby since its own start.
	// It may have started with an empty or an older disk.
	Uncompared map[state.GroupID]bool
	// NoCAKey says that no other node than the plan's target confirms the CA key, which that may have.
	NoCAKey bool
}

// hasLog reports whether a node is up with its copy of the Raft log.
func (v View) hasLog(node string) bool { return v.Up[node] && !v.Copies.NoLog[node] }

// holds reports whether a worker is up with all records of a group.
func (m *maker) holds(w state.Worker, g state.Group) bool {
	if w.ID == g.Serving {
		return m.v.Workers[w.Node] && !m.v.Copies.Inactive[g.ID]
	}
	return m.v.Workers[w.Node] && m.complete(g, w)
}

// complete reports whether a standby has all records of a group. One that has restarted since it
// was found in sync may not.
func (m *maker) complete(g state.Group, w state.Worker) bool {
	process, known := m.v.Processes[w.Node]
	return g.Standby() == w.ID && g.Synced && (!known || g.InSync(process))
}

// callRecordsKept reports whether the nodes that stay have all call records of a node.
func (m *maker) callRecordsKept(node string) bool {
	_, published := m.v.State.CallRecordStatus(node)
	return m.v.Copies.CallRecords.CopiedTo(m.v.State.CallRecordPeers(node)) || !published && len(m.on(node)) == 0
}

// backedUpBy returns the groups with records whose standby is among some workers, and whose
// active worker is on another node.
func (m *maker) backedUpBy(workers []state.Worker) (groups []state.Group) {
	for g := range m.v.State.Groups() {
		last, standby := m.pair(g)
		among := slices.ContainsFunc(workers, func(w state.Worker) bool { return w.ID == standby.ID })
		onlyCalls := g.Kind == state.Voicemail && !m.v.State.HasMailboxes(g.ID)
		if among && !onlyCalls && g.Kind.Is(state.Replicated) && g.MayHaveRecords() && last.Node != standby.Node {
			groups = append(groups, g)
		}
	}
	return groups
}

// uncomparedGroups returns the groups with users whose active worker has a copy that nobody confirms.
func (m *maker) uncomparedGroups() (homes []string) {
	for g := range m.v.State.Groups() {
		last, standby := m.pair(g)
		if g.Users > 0 && m.holds(last, g) && m.v.Copies.Uncompared[g.ID] && standby.Node != "" && !m.v.Workers[standby.Node] {
			homes = append(homes, g.Home)
		}
	}
	return homes
}

// checkStandbys names what may be lost with the standbys among some workers that go. It refuses
// to give up what may be the last copy of a group, unless by force.
func (m *maker) checkStandbys(force bool, gone ...state.Worker) error {
	for _, g := range m.backedUpBy(gone) {
		last, standby := m.pair(g)
		everything, mailboxes := "the records of the group of "+g.Home, m.v.State.HasMailboxes(g.ID)
		if mailboxes {
			everything = "all mailboxes and attendants"
		}
		everything += ", unless " + last.Node + " returns with them"
		switch serves := m.holds(last, g); {
		case serves && (m.v.Workers[standby.Node] || !m.v.Copies.Uncompared[g.ID]):
			continue
		case serves && mailboxes:
			m.lose(lackedMessages, last.ID)
		case serves:
		case force || m.accepted(everything):
			m.lose("%s", everything)
		default:
			return api.Errorf(api.Conflict, "worker %s may have the last copy of the group of %s, which %s does not serve", standby.ID, g.Home, last.ID).
				Advise("start node " + last.Node + ", or run 'bellwether recover'").OrForce()
		}
		m.unsafe = append(m.unsafe, g.ID)
	}
	return nil
}

// checkCAKey keeps a node that is up until another has the CA key.
func (m *maker) checkCAKey(n state.Node) error {
	switch {
	case !m.v.Copies.NoCAKey:
	case m.v.Up[n.Name]:
		return api.Errorf(api.Conflict, "only node %s has the CA key", n.Name).Advise("try again when another voter is up and has fetched it")
	default:
		m.lose("the CA key, without which no node can join; a voter's backup has it")
	}
	return nil
}

// acceptedSetting, followed by the name of a leaving node, has the losses that an operator has
// confirmed for its removal, one in a line. The leader completes a removal with no others.
const acceptedSetting = "removal-accepts."

func (m *maker) lossesAcceptedFor(node string) []string {
	value, _ := m.v.State.Setting(acceptedSetting + node)
	return strings.FieldsFunc(value, func(r rune) bool { return r == '\n' })
}

func (m *maker) accepted(loss string) bool {
	return m.p.Removal != nil && slices.Contains(m.lossesAcceptedFor(m.p.Request.Target), loss)
}

// acceptLosses holds a removal that has begun for each loss that has arisen since, unless by force.
// Of a removal that has to wait, it notes the losses that the operator confirms.
func (m *maker) acceptLosses(node string, force bool) {
	fresh := slices.DeleteFunc(slices.Clone(m.p.Effects.Data), m.accepted)
	switch {
	case len(fresh) == 0:
	case m.p.Removal.Begun && !force:
		if len(m.p.Removal.Waiting) == 0 {
			m.wait("the removal may now lose %s; repeat the command with --force", strings.Join(fresh, ", and "))
		}
	case len(m.p.Removal.Waiting) > 0 && !m.needsForce:
		m.set(acceptedSetting+node, strings.Join(append(m.lossesAcceptedFor(node), fresh...), "\n"), "let the leader accept what the removal of "+node+" may lose")
	}
}

// Holders are the nodes on whose copies a plan counts.
type Holders struct {
	Request api.PlanRequest // of that plan

	processes   map[string]uint64
	logs        []string
	callRecords bool
}

// guardDiscard has the plan's first step that gives a copy up ask the other nodes again, if the
// steps before it take time.
func (m *maker) guardDiscard() {
	kind, actions := m.p.Request.Kind, m.p.Actions
	i := slices.IndexFunc(actions, func(s Step) bool {
		return s.Command != nil && (s.Command.RemoveWorker != nil || s.Command.RemoveNode != nil) || s.Change != nil && kind == api.NodeReplace
	})
	if i < 0 || !slices.ContainsFunc(actions[:i], func(s Step) bool { return s.move != nil }) {
		return
	}
	target := m.p.Request.Target
	h := &Holders{Request: m.p.Request, processes: maps.Clone(m.v.Processes), callRecords: m.v.Copies.CallRecords.Copied}
	delete(h.processes, target)
	for node := range m.v.Controllers {
		if node != target && m.v.hasLog(node) {
			h.logs = append(h.logs, node)
		}
	}
	actions[i].Holders = h
}

// Confirm returns an error unless the holders still have their copies in a later view.
func (h *Holders) Confirm(now View) error {
	gone := slices.DeleteFunc(slices.Clone(h.logs), now.hasLog)
	for node, process := range h.processes {
		if now.Processes[node] != process {
			gone = append(gone, node)
		}
	}
	if gone = sorted(gone); len(gone) > 0 {
		return api.Errorf(api.Conflict, "%s gone down or restarted while the plan ran", are(gone, "has", "have")).Advise("run the command again")
	}
	if h.callRecords && !now.Copies.CallRecords.Copied {
		return api.Errorf(api.Conflict, "the other nodes no longer confirm all call records").Advise("run the command again")
	}
	return nil
}
