package plan

import (
	"fmt"
	"slices"

	"bellwether/controller/state"
)

// VoicemailStandbySetting is set while the voicemail worker lacks a standby for want of a node,
// and not by an operator's choice.
const VoicemailStandbySetting = "voicemail.needs-standby"

// FirstVoicemailWorkers returns the workers for a cluster that has none: two, if so many nodes
// are up and in service.
func FirstVoicemailWorkers(st *state.State, up map[string]bool) (workers []state.Worker) {
	nodes := nodesForVoicemail(st, up)
	for n := 1; len(workers) < min(2, len(nodes)); n++ {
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
