package backup

import (
	"time"

	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
)

// intoService returns the commands that give a restored node its own groups and service address.
// The backup may be from a drain or a failover, and the nodes that had them may never return.
func intoService(st *state.State, node string) (cmds []state.Command) {
	for g := range st.Groups() {
		home, _ := st.Worker(g.Home)
		if home.Node != node {
			continue
		}
		if home.Mode == state.Drained {
			cmds = append(cmds, state.Command{SetMode: &state.SetMode{Worker: home.ID}})
		}
		if g.Serving != g.Home {
			cmds = append(cmds, forced(g, g.Home))
		}
	}
	if holder := st.Holder(node); holder != node {
		cmds = append(cmds, state.Command{MoveAddress: &state.MoveAddress{Node: node, From: holder, To: node}})
	}
	return cmds
}

// takeOverSingletons gives a restored node the groups that have the trunks and the mailboxes of
// the whole cluster. The other nodes return with empty stores, so nothing is lost by force.
func takeOverSingletons(st *state.State, node string) *state.State {
	if g, ok := st.TrunkGroup(); ok && len(st.Trunks()) > 0 {
		st = takeOver(st, g, node)
	}
	st = addVoicemailWorker(st, newVoicemailWorker(st, node), node)
	if g, ok := st.VoicemailGroup(); ok {
		st = takeOver(st, g, node)
	}
	return st
}

// unserveOthers keeps users from being assigned to the CSCFs of nodes that have not returned.
// The leader resumes each group as soon as its node is up.
func unserveOthers(st *state.State, node string) *state.State {
	var cmds []state.Command
	for g := range st.Groups() {
		if g.Kind.Is(state.Default) && g.Serving != "" && st.ActiveNode(g.ID) != node {
			cmds = append(cmds, state.Command{Unserve: &state.Unserve{Group: g.ID, Epoch: g.Epoch, At: time.Now().UnixMilli()}})
		}
	}
	return apply(st, cmds...)
}

// newVoicemailWorker returns the id of the worker that a restore adds to a node; "" if it adds none.
func newVoicemailWorker(st *state.State, node string) string {
	if _, used := st.VoicemailGroup(); !used || workerOn(st, node, state.Voicemail) != "" {
		return ""
	}
	return firstVoicemailWorker(st, node)
}

// addVoicemailWorker adds none for the id "".
func addVoicemailWorker(st *state.State, id, node string) *state.State {
	if id == "" {
		return st
	}
	return apply(st, state.Command{Set: &state.Set{Name: plan.WorkerSetting + id, Value: plan.Added}},
		state.Command{PutWorker: &state.Worker{ID: id, Kind: state.Voicemail, Node: node}})
}

func firstVoicemailWorker(st *state.State, node string) string {
	if added := plan.FirstVoicemailWorkers(apply(st, intoService(st, node)...), map[string]bool{node: true}); len(added) > 0 {
		return added[0].ID
	}
	return ""
}

func workerOn(st *state.State, node string, kind state.Kind) string {
	for w := range st.Workers() {
		if w.Node == node && w.Kind == kind {
			return w.ID
		}
	}
	return ""
}

// takeOver makes the node's worker the active one of a group, with the home worker as its standby.
func takeOver(st *state.State, g state.Group, node string) *state.State {
	to := workerOn(st, node, g.Kind)
	if to == "" || st.ActiveNode(g.ID) == node {
		return st
	}
	if g.Serving == "" { // the pair of such a group cannot change
		st = apply(st, forced(g, g.Home))
		g, _ = st.Group(g.ID)
	}
	return apply(st, state.Command{SetPartner: &state.SetPartner{Worker: g.Home, Partner: to}}, forced(g, to))
}

func forced(g state.Group, to string) state.Command {
	return state.Command{Takeover: &state.Takeover{
		Group: g.ID, From: g.Serving, To: to, Epoch: g.Epoch, Reason: state.Operator, Forced: true, At: time.Now().UnixMilli(),
	}}
}

func apply(st *state.State, cmds ...state.Command) *state.State {
	st, _ = st.Apply(st.Index()+1, cmds)
	return st
}
