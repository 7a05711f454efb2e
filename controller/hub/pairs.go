package hub

import (
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/pair"
)

// maxPairQueue is what may wait on a link, in bytes, for a message of a pair to
// be put behind it: copies of records shall not take the place of SIP.
const maxPairQueue = 2 * pair.WindowBytes

// pair relays a message of the store of one worker process to another one that
// is linked here. One that cannot be relayed is lost: stores repeat what counts.
func (w *Hub) pair(from *peer, payload []byte) error {
	to, relayed, err := rpc.RelayPair(payload, from.node)
	if err != nil {
		return err
	}
	if c := w.Process(to); c != nil && c.Queued() < maxPairQueue {
		_ = c.Notify(rpc.Pair, relayed)
	}
	return nil
}

// Process returns the link by which a node's worker process is told what does not
// belong to SIP: its control link if it has one. Of several processes it is the
// youngest, as while one that died is not yet known to be gone; nil: none.
func (w *Hub) Process(node string) *link.Conn {
	w.mu.Lock()
	defer w.mu.Unlock()
	var found *link.Conn
	var best *peer
	for c, pr := range w.conns {
		if pr.node == node && pr.process() && (best == nil || pr.before(best)) {
			found, best = c, pr
		}
	}
	return found
}

// before reports whether pr, a link of a node's worker process, is to be used
// rather than another one of that node.
func (pr *peer) before(other *peer) bool {
	if pr.hello.Instance == other.hello.Instance && pr.hello.Control != other.hello.Control {
		return pr.hello.Control
	}
	return pr.since.After(other.since)
}

// Serving is the node whose worker process says that it serves a group, "" if
// none does, and what it found there.
func (w *Hub) Serving(g state.GroupID) (node string, found rpc.Held) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, pr := range w.conns {
		for _, served := range pr.groups {
			// A dead node claims its groups until its link times out.
			if served == g && (node == "" || pr.node == w.cfg.Controller.State().ActiveNode(g)) {
				node, found = pr.node, pr.found[g]
			}
		}
	}
	return node, found
}

// Own returns the link of the node's own worker process, nil if there is none.
func (w *Hub) Own() *link.Conn {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c, pr := range w.conns {
		if pr.local && pr.worker() {
			return c
		}
	}
	return nil
}

// FlowGone tells a worker process that a flow of this front is gone.
func FlowGone(to *link.Conn, flow sipmsg.Flow) {
	// One that is lost is told again when something is sent over the flow.
	_ = to.Notify(rpc.FlowGone, rpc.Encode(rpc.FlowGoneMsg{Flow: flow}))
}

// FlowStale is FlowGone for a connection that the cluster has lost.
func FlowStale(to *link.Conn, flow sipmsg.Flow) {
	_ = to.Notify(rpc.FlowGone, rpc.Encode(rpc.FlowGoneMsg{Flow: flow, Stale: true}))
}
