package plan

import (
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// lossOf begins the keys of Plan.Basis that name data at risk.
const lossOf = "the loss of "

// lose notes users' data that the plan may lose. A plan that was shown without it is stale.
func (m *maker) lose(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	m.p.Effects.Data = append(m.p.Effects.Data, text)
	m.p.Basis[lossOf+text] = "possible"
}

func callRecordsOf(node string) string { return "call records that only " + node + " has" }

// copiesCallRecords reports whether a node is copying call records that no remaining node has.
func (m *maker) copiesCallRecords(node string) bool {
	_, published := m.v.State.CallRecordStatus(node)
	return published && m.v.Workers[node] && !m.callRecordsKept(node) && len(m.v.State.CallRecordPeers(node)) > 0
}

// noteCallRecords says what becomes of the call records of a node that goes.
func (m *maker) noteCallRecords(node string) {
	switch status := m.v.Copies.CallRecords; {
	case m.copiesCallRecords(node):
	case !m.callRecordsKept(node):
		m.lose("%s", callRecordsOf(node))
		m.warn("the call records of %s stay in the folders cdr, missed and cdr-copies of its node.data_dir; copy them from there", node)
	case len(status.Holders) > 0:
		m.warn("the call records of %s are kept: they are also on %s", node, strings.Join(status.Holders, ", "))
	}
}

// waitForCallRecords holds a removal until another node has the node's call records and, unless
// it is forced, until two have.
func (m *maker) waitForCallRecords(n state.Node, force, forced bool) {
	st := m.v.State
	m.noteCallRecords(n.Name)
	_, published := st.CallRecordStatus(n.Name)
	peers := st.CallRecordPeers(n.Name)
	switch {
	case !published, len(peers) == 0, !m.v.Membership.Admits(n.Name): // it publishes nothing any more
	case m.copiesCallRecords(n.Name):
		m.wait("the call records of %s must be copied to another node", n.Name)
	case !m.callRecordsKept(n.Name) && !force && !m.accepted(callRecordsOf(n.Name)):
		m.needsForce = true
		m.wait("no other node confirms all call records of %s; start it, or discard them with --force", n.Name)
	case m.v.Workers[n.Name] && !forced:
		up := slices.DeleteFunc(peers, func(node string) bool { return !m.v.Workers[node] })
		if len(up) > 1 && slices.ContainsFunc(up, func(node string) bool {
			status, _ := st.CallRecordStatus(node)
			return !status.Copied || slices.Contains(status.Holders, n.Name)
		}) {
			m.wait("the call records must be on two other nodes")
		}
	}
}

// checkCallRecords refuses to cut off a node that can still pass its call records on.
func (m *maker) checkCallRecords(n state.Node) error {
	if m.copiesCallRecords(n.Name) {
		return api.Errorf(api.Conflict, "node %s has call records that no other node has yet", n.Name).
			Advise("try again when they are copied; if that lasts, see its log, or stop it to give them up")
	}
	m.noteCallRecords(n.Name)
	return nil
}
