package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// mailboxes is the group that has all mailboxes and attendants, with its pair. For a group
// without service, that is the pair that it had last.
type mailboxes struct {
	state.Group
	home, active, standby state.Worker
}

const lackedMessages = "the voice messages and mailbox changes that %s lacks"

// mailboxes returns false if the cluster has no mailbox or attendant.
func (m *maker) mailboxes() (b mailboxes, ok bool) {
	st := m.v.State
	b.Group, ok = st.VoicemailGroup()
	last := b.Group
	last.Serving = cmp.Or(b.Serving, b.Last)
	b.home, _ = st.Worker(b.Home)
	b.active, _ = st.Worker(last.Serving)
	b.standby, _ = st.Worker(last.Standby())
	// Mailboxes that are set aside do not keep an operator from removing the last worker.
	return b, ok && (st.HasMailboxes(b.ID) || m.v.AudioStored && m.p.Request.Kind != api.WorkerRemove)
}

func (m *maker) hasVoicemail(node string) bool {
	return slices.ContainsFunc(m.on(node), func(w state.Worker) bool { return w.Kind == state.Voicemail })
}

// voicemailNodes returns the other nodes that are up and stay: those with a voicemail worker
// in service, and those that could get one.
func (m *maker) voicemailNodes(without string) (have, could []string) {
	inService := func(w state.Worker) bool { return w.Kind == state.Voicemail && w.Mode != state.Drained }
	for _, node := range nodesForVoicemail(m.v.State, m.v.Workers) {
		switch {
		case node == without:
		case slices.ContainsFunc(m.on(node), inService):
			have = append(have, node)
		case !m.hasVoicemail(node):
			could = append(could, node)
		}
	}
	return have, could
}

// newVoicemailID returns an id that no configuration is likely to list later.
func (m *maker) newVoicemailID(node string) string {
	id := "v-" + node
	for i := 2; !unusedID(m.v.State, id); i++ {
		id = fmt.Sprintf("v%d-%s", i, node)
	}
	return id
}

// evacuateMailboxes is the part of a node's removal that keeps the mailboxes on two other nodes.
// The leader moves the group as that of any drained worker.
func (m *maker) evacuateMailboxes(n state.Node, force, forced bool) error {
	b, ok := m.mailboxes()
	if !ok || !m.hasVoicemail(n.Name) {
		return nil
	}
	up, here := m.v.Workers[n.Name], b.active.Node == n.Name
	if here && !up && !m.holds(b.standby, b.Group) {
		return m.salvageMailboxes(b, n, force)
	}
	m.warn("the mailboxes and attendants are kept, on the other nodes")
	have, could := m.voicemailNodes(n.Name)
	for i := range min(2-len(have), len(could)) {
		id := m.newVoicemailID(could[i])
		m.decide(id, Added, "let node "+could[i]+" run "+id+", even if its configuration does not list it")
		m.step(Step{Command: &state.Command{PutWorker: &state.Worker{ID: id, Kind: state.Voicemail, Node: could[i]}}},
			"add the voicemail worker %s on node %s, for a copy of the mailboxes", id, could[i])
		m.warn("phones must be able to reach the voicemail.rtp_ports of %s", could[i])
		have = append(have, could[i])
	}
	switch {
	case here:
		m.wait("the mailboxes must move to another node's voicemail worker, which must be up, in service and in sync")
	case !m.v.Workers[b.active.Node] && !force:
		m.wait("the mailboxes have no service; start node %s, or repeat the command with --force", b.active.Node)
	case up && m.v.AudioMissing: // it may have just returned with that audio
		m.wait("missing voicemail audio must be fetched; start or remove any node that is down")
	case (up || !forced && !m.v.AudioMissing) && m.v.AudioUncopied:
		m.wait("the audio of the mailboxes must be copied to the other nodes")
	case !up && m.v.AudioMissing && !force:
		m.wait("some voicemail audio is only on a node that is down; start %s, or discard the audio with --force", n.Name)
	case !up && m.v.AudioMissing:
		m.lose("voicemail audio that only %s has", n.Name)
	case up && !forced && len(have) > 1 && (b.standby.Node == n.Name || !m.holds(b.standby, b.Group)):
		m.wait("the mailboxes must have a standby in sync on another node")
	}
	return nil
}

// salvageMailboxes is for the removal of a node that is down with the only current copy.
func (m *maker) salvageMailboxes(b mailboxes, n state.Node, force bool) error {
	const stranded = "only node %s has the current mailboxes and attendants, and it is down"
	switch {
	case !force && !m.v.State.Leaving(n.Name):
		return api.Errorf(api.Conflict, stranded, n.Name).Advise("start it, so that they can move").OrForce()
	case !force:
		m.wait(stranded+"; start it, or repeat the command with --force", n.Name)
		return nil
	case b.standby.ID != "" && (b.Serving != "" || m.v.Workers[b.standby.Node]):
		m.wait("the mailboxes must fail over to %s", b.standby.ID)
	}
	return m.abandonActive(b)
}

// abandonActive gives up the copy of an active worker that is down, for what its standby has.
func (m *maker) abandonActive(b mailboxes) error {
	if b.standby.ID == "" {
		m.lose("all mailboxes and attendants")
		return nil
	}
	if !m.holds(b.standby, b.Group) {
		m.lose(lackedMessages, b.standby.ID)
	}
	if !m.v.Workers[b.standby.Node] {
		return nil
	}
	return m.leave(b.Group, b.standby.ID, true)
}

// refuseOnlyCopy refuses, also by force, to give up a copy that is up while no other node has one.
func (m *maker) refuseOnlyCopy(b mailboxes) error {
	err := api.Errorf(api.Conflict, "only worker %s has all mailboxes and attendants", b.active.ID)
	if have, could := m.voicemailNodes(b.active.Node); len(have) == 0 && len(could) > 0 {
		return err.Advise(fmt.Sprintf("run 'bellwether worker add %s --kind voicemail --node %s', and try again when that is in sync", m.newVoicemailID(could[0]), could[0]))
	}
	return err.Advise("try again when 'bellwether worker list' shows another node's voicemail worker in service and in sync")
}

// restoringSetting is voicemailworker.RestoringSetting. It begins with the name of the loading node.
const restoringSetting = "backup.restoring"

// checkRestore keeps a node that has yet to load the voicemail of a backup.
func (m *maker) checkRestore(node string, force bool) error {
	if value, _ := m.v.State.Setting(restoringSetting); !strings.HasPrefix(value, node+" ") {
		return nil
	}
	err := api.Errorf(api.Conflict, "node %s has yet to load the voicemail of a restored backup", node)
	switch {
	case m.v.Up[node]:
		return err.Advise("try again when the alarm restore_unfinished has cleared")
	case !force:
		return err.Advise("start it").OrForce()
	}
	m.lose("the restored voicemail that %s has not loaded", node)
	m.set(restoringSetting, "", "end the restore")
	return nil
}

// checkMailboxes is the part of a node's replacement that keeps the mailboxes.
func (m *maker) checkMailboxes(n state.Node, force bool) error {
	b, ok := m.mailboxes()
	switch up, here := m.v.Workers[n.Name], b.active.Node == n.Name; {
	case !ok || !m.hasVoicemail(n.Name):
	case up && here && !m.holds(b.standby, b.Group):
		return m.refuseOnlyCopy(b)
	case up && (m.v.AudioUncopied || m.v.AudioMissing):
		return api.Errorf(api.Conflict, "node %s may have voicemail audio that no other node has yet", n.Name).
			Advise("try again when it is copied and verified; if that lasts, see 'bellwether status', or stop the node to give it up")
	case here && !m.v.Up[n.Name] && force:
		return m.abandonActive(b)
	case here && !m.holds(b.standby, b.Group):
		m.lose("the mailboxes and voice messages that only %s has", n.Name)
	case !up && m.v.AudioMissing:
		m.lose("voicemail audio that only %s has", n.Name)
	}
	return nil
}

// mayHaveUncopiedAudio is for the removal of a worker, after which its node can leave unchecked.
// A node's removal waits for the audio by itself.
func (m *maker) mayHaveUncopiedAudio(w state.Worker) bool {
	return m.p.Request.Kind == api.WorkerRemove && w.Kind == state.Voicemail && m.v.AudioSharded && (m.v.AudioUncopied || m.v.AudioMissing)
}

// checkMailboxHome is the part of a worker's removal that keeps the mailboxes of its group.
func (m *maker) checkMailboxHome(w state.Worker, force bool) error {
	b, _ := m.mailboxes()
	up, kept := m.v.Workers[w.Node], m.newHome(w) != ""
	elsewhere := slices.ContainsFunc(slices.Collect(m.v.State.Nodes()), func(n state.Node) bool { return n.Name != w.Node && !n.Witness() })
	switch {
	case kept && (up || b.active.ID != w.ID):
		return nil
	case up && elsewhere:
		return m.refuseOnlyCopy(b)
	case !force && up:
		return api.Errorf(api.Conflict, "the group of %s has all mailboxes and attendants, which would be deleted", w.ID).
			Advise("add another voicemail worker first").OrForce()
	case !force:
		return api.Errorf(api.Conflict, "worker %s has all mailboxes and attendants, and is down", w.ID).Advise("start node " + w.Node).OrForce()
	case kept && b.standby.ID == "": // they stay on that node
		return nil
	}
	return m.abandonActive(b)
}

// newHome returns the worker that keeps the mailboxes' group when its home w is removed, or "".
func (m *maker) newHome(w state.Worker) string {
	b, _ := m.mailboxes()
	switch {
	case b.Home != w.ID:
		return ""
	case b.active.ID != w.ID:
		return b.active.ID
	case !m.v.Workers[w.Node] && b.standby.ID != "":
		return b.standby.ID
	}
	for _, o := range m.on(w.Node) {
		if o.Kind == w.Kind && o.ID != w.ID && m.p.Request.Kind == api.WorkerRemove {
			return o.ID
		}
	}
	return ""
}

// rehome removes a worker but not its group, if that has the mailboxes and another worker keeps
// them. A group that seems empty is kept too where that needs no failover: it may have mailboxes
// that are set aside.
func (m *maker) rehome(w state.Worker) bool {
	b, has := m.mailboxes()
	to := m.newHome(w)
	if to == "" || !has && b.active.ID != to {
		return false
	}
	m.step(Step{Command: &state.Command{RemoveWorker: &state.RemoveWorker{ID: w.ID, NewHome: to}}},
		"remove worker %s; %s keeps its group, with the mailboxes and attendants", w.ID, to)
	return true
}
