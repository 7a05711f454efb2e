package hub

import (
	"slices"

	"bellwether/controller/link/rpc"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// large reports whether links to other nodes may be idle.
func (w *Hub) large() bool {
	return w.cfg.Members != nil && len(w.cfg.Members.Get().Members) > mesh.SmallCluster
}

// notePeers has both ends watch each path over which a worker process has sent SIP.
func (w *Hub) notePeers(from *peer, nodes []string) {
	for _, node := range nodes {
		if from.local {
			w.cfg.Mesh.InUse(node)
		} else if node == w.cfg.Node {
			w.cfg.Mesh.InUse(from.node)
		}
	}
}

// tellLoads sends m to every worker process. Each gets the loads from its own front and from
// the first five members only, since all fronts know the same.
func (w *Hub) tellLoads(m rpc.LoadsMsg) {
	full, own := rpc.Encode(m), w.Own()
	remote := full
	if w.large() && slices.IndexFunc(w.cfg.Members.Get().Members, func(o state.Member) bool { return o.Name == w.cfg.Node }) >= mesh.SmallCluster {
		remote = rpc.Encode(rpc.LoadsMsg{Leader: m.Leader})
	}
	for _, c := range w.all() {
		payload := remote
		if c == own {
			payload = full
		}
		_ = c.Notify(rpc.Loads, payload) // sent again in a second
	}
}
