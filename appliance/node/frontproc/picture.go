package frontproc

import (
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/rpc"
)

// picture is what the linked processes are and last said, all of one moment: figures
// that are shown together belong together.
type picture struct {
	nodes     map[string]bool          // of which a process is linked, and the own one
	certs     map[string]time.Time     // when the certificate of each linked node runs out
	processes map[string]uint64        // the instance of each node's worker process
	reports   map[string]rpc.LoadMsg   // of each worker process, by node
	loads     map[uint32]rpc.GroupLoad // of every linked group
	pairs     map[uint32]rpc.PairLoad  // of the groups by those that serve them
	traffic   api.Traffic              // in all
	rates     api.Rates
}

func (w *workers) picture() picture {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := picture{
		nodes: map[string]bool{w.p.cfg.Node.Name: true}, certs: map[string]time.Time{},
		processes: map[string]uint64{}, reports: map[string]rpc.LoadMsg{},
		loads: map[uint32]rpc.GroupLoad{}, pairs: map[uint32]rpc.PairLoad{},
	}
	youngest := map[string]*peer{}
	for _, pr := range w.conns {
		if pr.hello != nil {
			s.nodes[pr.node] = true
			if pr.cert.Node != "" && pr.cert.NotAfter.After(s.certs[pr.node]) { // a connection keeps the one that it began with
				s.certs[pr.node] = pr.cert.NotAfter
			}
		}
		if pr.worker() {
			s.reports[pr.node] = pr.load
		}
		if best := youngest[pr.node]; pr.process() && (best == nil || pr.before(best)) {
			youngest[pr.node] = pr
			s.processes[pr.node] = pr.hello.Instance
		}
		for _, g := range pr.groups {
			if _, ok := s.loads[g]; !ok {
				s.loads[g] = rpc.GroupLoad{Group: g}
			}
		}
		for _, l := range pr.load.Groups {
			if slices.Contains(pr.groups, l.Group) {
				s.loads[l.Group] = l
			}
		}
		for _, l := range pr.load.Pairs {
			if !l.Standby && slices.Contains(pr.groups, l.Group) {
				s.pairs[l.Group] = l
			}
		}
	}
	s.traffic, s.rates = w.traffic.total, w.traffic.rates()
	return s
}
