package membership

import (
	"slices"

	"bellwether/controller/state"
)

// Difference is about another node whose cluster state differs from this node's.
type Difference struct {
	Node    string
	Answers bool // else the rest is unknown
	Leads   bool // the nodes that have its state
	// The operators' changes that only this node has, and that only the other has.
	Ours, Theirs []state.AuditEntry
}

// OnlyIn returns the operators' entries of an audit log that follow the last one that another log has too.
func OnlyIn(log, other []state.AuditEntry) []state.AuditEntry {
	times := map[uint64]int64{}
	for _, e := range other {
		times[e.Seq] = e.At
	}
	after := 0 // the last common entry
	for i, e := range log {
		if at, ok := times[e.Seq]; ok && at == e.At {
			after = i + 1
		}
	}
	return slices.DeleteFunc(slices.Clone(log[after:]), state.AuditEntry.ByCluster)
}
