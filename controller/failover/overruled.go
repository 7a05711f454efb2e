package failover

import (
	"time"

	"bellwether/controller/state"
)

const auditRestore = "backup restore"

// Restored returns the command that notes a restore in the restored state.
func Restored(node string, at time.Time) state.Command {
	return state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{At: at.UnixMilli(), Who: node, What: auditRestore, Result: "done"}}}
}

// IsRestore reports whether an entry is that of Restored.
func IsRestore(e state.AuditEntry) bool { return e.What == auditRestore }

// Overruled reports whether an operator has given up a copy of a group, by a later restore
// or forced failover. The copy's last server began at since, in the given epoch.
func Overruled(st *state.State, group state.GroupID, epoch uint64, since time.Time) bool {
	g, _ := st.Group(group)
	begun := g.Epoch // by the next entry of the group
	for e := range st.RecentAudit() {
		switch {
		case e.What == auditRestore: // epochs repeat after it
			return since.Before(time.UnixMilli(e.At))
		case e.Group != group || e.What != "takeover" && e.What != "unserve":
		case e.Reason == state.Operator && epoch < begun:
			return true
		default:
			begun--
		}
	}
	return false
}
