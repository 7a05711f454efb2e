package plan

import (
	"fmt"
	"slices"

	"bellwether/controller/state"
)

// VoicemailStandbySetting is set while the voicemail worker lacks a standby for want of a node,
// and not by an operator's choice.
const VoicemailStandbySetting = "voicemail.needs-standby"

// VoicemailEverywhereSetting is set while the cluster chooses the nodes of the voicemail workers: it
// has added the first ones, and no operator has removed any.
const VoicemailEverywhereSetting = "voicemail.everywhere"

// FirstVoicemailWorkers returns the workers for a cluster that has none: two, if so many nodes
// are up and in service, and one for each further node with an S-CSCF.
func FirstVoicemailWorkers(st *state.State, up map[string]bool) (workers []state.Worker) {
	var nodes []string
	for i, node := range nodesForVoicemail(st, up) {
		if i < 2 || runsKind(st, node, state.SCSCF) {
			nodes = append(nodes, node)
		}
	}
	for n := 1; len(workers) < len(nodes); n++ {
		if id := fmt.Sprint("v", n); unusedID(st, id) {
			workers = append(workers, state.Worker{ID: id, Kind: state.Voicemail, Node: nodes[len(workers)]})
		}
	}
	return workers
}

// VoicemailStandby reports whether the cluster is to add a second voicemail worker, and returns
// it if a node can take it. Its id differs from the v2 that an operator may be about to add.
func VoicemailStandby(st *state.State, up map[string]bool) (w state.Worker, needed bool) {
	hosts, machines := map[string]bool{}, 0
	for other := range st.Workers() {
		if other.Kind == state.Voicemail {
			hosts[other.Node] = true
		}
	}
	for n := range st.Nodes() {
		if !n.Witness() {
			machines++
		}
	}
	if _, set := st.Setting(VoicemailStandbySetting); len(hosts) != 1 || machines > 1 && !set {
		return w, false
	}
	for _, node := range nodesForVoicemail(st, up) {
		if id := "v-" + node; !hosts[node] && unusedID(st, id) {
			return state.Worker{ID: id, Kind: state.Voicemail, Node: node}, true
		}
	}
	return w, true
}

// NextVoicemailWorker returns the worker for a node that has an S-CSCF and takes no voicemail calls
// yet; zero if the cluster is to add none.
func NextVoicemailWorker(st *state.State, up map[string]bool) state.Worker {
	if _, set := st.Setting(VoicemailEverywhereSetting); !set {
		return state.Worker{}
	}
	for _, node := range nodesForVoicemail(st, up) {
		if id := "v-" + node; !runsKind(st, node, state.Voicemail) && runsKind(st, node, state.SCSCF) && unusedID(st, id) {
			return state.Worker{ID: id, Kind: state.Voicemail, Node: node}
		}
	}
	return state.Worker{}
}

// leaveVoicemailToOperator keeps the cluster from replacing a voicemail worker that is being removed.
func (m *maker) leaveVoicemailToOperator(w state.Worker) {
	if _, set := m.v.State.Setting(VoicemailEverywhereSetting); set && w.Kind == state.Voicemail {
		m.set(VoicemailEverywhereSetting, "", "stop adding a voicemail worker to each node")
	}
}

func runsKind(st *state.State, node string, kind state.Kind) bool {
	for w := range st.Workers() {
		if w.Node == node && w.Kind == kind {
			return true
		}
	}
	return false
}

// nodesForVoicemail lists the nodes that are up and run a worker that is not drained. So it
// leaves out those that only vote.
func nodesForVoicemail(st *state.State, up map[string]bool) (nodes []string) {
	for w := range st.Workers() {
		if up[w.Node] && w.Mode != state.Drained && !st.Leaving(w.Node) {
			nodes = append(nodes, w.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// unusedID is false also for a removed worker, which a configuration may still list.
func unusedID(st *state.State, id string) bool {
	_, exists := st.Worker(id)
	decided, _ := st.Setting(WorkerSetting + id)
	return !exists && decided != Removed
}
