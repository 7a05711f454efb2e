package coordinator

import (
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// mustWait reports whether a worker process must wait for the lease of its node,
// because another one held it before, and a standby has what only that one knew:
// calls that ring, say. The standby is to serve then, and the new process would
// first have it forget them. So the process before counts as ended once its lease
// is over, and the new one gets the lease after the next step has decided what
// becomes of its groups. Where nobody can take them over nobody waits. It is called
// with the coordinator's mu held.
func (r *reign) mustWait(m rpc.RenewMsg, now time.Duration, st *state.State) bool {
	old := r.workers.Instance(m.Node)
	if old == m.Instance || old == 0 && !r.young(m, now) || r.judged[m.Node] || !r.hasHeir(m.Node, now, st) {
		return false
	}
	if r.workers.Over(m.Node, now) {
		r.workers.Exited(m.Node, old)
	}
	return true
}

// young reports whether a process began so late that the leader before may not
// have noticed that it is another one.
func (r *reign) young(m rpc.RenewMsg, now time.Duration) bool {
	age := time.Duration(m.AgeMS) * time.Millisecond
	return age > 0 && now-age > r.elected-lease.Length-lease.Drift-2*lease.RenewEvery
}

// hasHeir reports whether the very process that was in sync with a group of a
// node is there, or may be and has not had the time to say so.
func (r *reign) hasHeir(node string, now time.Duration, st *state.State) bool {
	for g := range st.Groups() {
		server, _ := st.Worker(g.Serving)
		standby, ok := st.Worker(g.Standby())
		if !ok || server.Node != node || !g.Synced || g.Process == 0 {
			continue
		}
		there := r.workers.Instance(standby.Node)
		if there == g.Process || there == 0 && !r.cold && now < r.elected+2*lease.RenewEvery {
			return true
		}
	}
	return false
}
