package hub

import (
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// Picture is what the linked processes are and last said, all of one moment: figures
// that are shown together belong together.
type Picture struct {
	Nodes     map[string]bool          // of which a process is linked, and the own one
	Since     map[string]time.Time     // when the oldest link of each other node began
	Certs     map[string]time.Time     // when the certificate of each linked node runs out
	Processes map[string]uint64        // the instance of each node's worker process
	Reports   map[string]rpc.LoadMsg   // of each worker process, by node
	Loads     map[uint32]rpc.GroupLoad // of every linked group
	Pairs     map[uint32]rpc.PairLoad  // of the groups by those that serve them
	Traffic   api.Traffic              // in all
	Rates     api.Rates
}

// Picture returns the present one.
func (w *Hub) Picture() Picture {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := Picture{
		Nodes: map[string]bool{w.cfg.Node: true}, Since: map[string]time.Time{}, Certs: map[string]time.Time{},
		Processes: map[string]uint64{}, Reports: map[string]rpc.LoadMsg{},
		Loads: map[uint32]rpc.GroupLoad{}, Pairs: map[uint32]rpc.PairLoad{},
	}
	youngest := map[string]*peer{}
	for _, pr := range w.conns {
		if pr.hello != nil {
			s.Nodes[pr.node] = true
			if since, ok := s.Since[pr.node]; pr.node != w.cfg.Node && (!ok || pr.since.Before(since)) {
				s.Since[pr.node] = pr.since
			}
			if pr.cert.NotAfter.After(s.Certs[pr.node]) { // a connection keeps the one that it began with
				s.Certs[pr.node] = pr.cert.NotAfter
			}
		}
		if pr.worker() {
			s.Reports[pr.node] = pr.load
		}
		if best := youngest[pr.node]; pr.process() && (best == nil || pr.before(best)) {
			youngest[pr.node] = pr
			s.Processes[pr.node] = pr.hello.Instance
		}
		for _, g := range pr.groups {
			if _, ok := s.Loads[g]; !ok {
				s.Loads[g] = rpc.GroupLoad{Group: g}
			}
		}
		for _, l := range pr.load.Groups {
			if slices.Contains(pr.groups, l.Group) {
				s.Loads[l.Group] = l
			}
		}
		for _, l := range pr.load.Pairs {
			if !l.Standby && slices.Contains(pr.groups, l.Group) {
				s.Pairs[l.Group] = l
			}
		}
	}
	s.Traffic, s.Rates = w.traffic.total, w.traffic.rates()
	return s
}

// InSync is what Synced says of a standby that holds every acknowledged record.
const InSync = "synced"

// Synced is the function of that name, but a standby that lacks an audio file is still syncing.
// No failover waits for that.
func (p Picture) Synced(st *state.State, g state.Group) (string, uint64) {
	sync, lag := Synced(st, g, p.Processes, p.Pairs[g.ID])
	standby, _ := st.Worker(g.Standby())
	if u := p.Loads[g.ID].Storage; sync == InSync && u != nil && u.Bytes > 0 && lacksAudio(api.VoicemailStorage(*u), standby.Node) {
		return "resync", lag
	}
	return sync, lag
}

// Synced says how a group is backed up, and how many records its standby lacks.
// processes are the worker processes that are linked here, by node: one that is not
// there takes nothing over, whatever the state says.
func Synced(st *state.State, g state.Group, processes map[string]uint64, l rpc.PairLoad) (string, uint64) {
	standby, ok := st.Worker(g.Standby())
	process, there := processes[standby.Node]
	switch {
	case !ok:
		return "none", 0
	case !there:
		return "away", l.Seq - min(l.Seq, l.Acked)
	case g.InSync(process):
		return InSync, l.Seq - min(l.Seq, l.Acked)
	case l.State == "" || l.State == InSync: // not said yet, or not committed yet
		return "out", 0
	}
	return l.State, l.Seq - min(l.Seq, l.Acked)
}

// lacksAudio reports whether a node may lack a file that it should have. A file that has two
// copies, and whose third is refused, does not count.
func lacksAudio(u api.VoicemailStorage, node string) bool {
	return !slices.Contains(u.Nodes, node) || u.Uncopied > 0 && (u.Copies < 2 || u.Error == "")
}
