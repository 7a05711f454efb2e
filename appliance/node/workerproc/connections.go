package workerproc

import (
	"slices"

	"bellwether/controller/front/stale"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
)

// connectionsPerMessage keeps a ConnectionsMsg far below flowBacklog.
const connectionsPerMessage = 200

// tellConnections names the group's connections at the addresses that a front holds, so that
// it probes the lost ones. It waits while the link is full, and ends with it.
func (e *engine) tellConnections(f *front) {
	r, ok := e.role.(role.Connected)
	if !ok {
		return
	}
	there := func(flow sipmsg.Flow) bool {
		return flow.Conn != 0 && !flow.Protected() && e.p.holder(flow.Local.Addr()) == f.node
	}
	tell := func(p stale.Priority, flows []sipmsg.Flow) {
		for some := range slices.Chunk(flows, connectionsPerMessage) {
			if !f.whenNotFull(func() error { return e.notifyConnections(f, p, some...) }) {
				return
			}
		}
	}
	tell(stale.InCall, slices.DeleteFunc(r.BusyFlows(), func(flow sipmsg.Flow) bool { return !there(flow) }))
	e.flowMu.Lock()
	bound := e.flows.which(there)
	e.flowMu.Unlock()
	tell(stale.Idle, slices.Collect(bound))
}

// tellWaiting has the peer of a connection probed at once, because a message waits for it.
func (e *engine) tellWaiting(flow sipmsg.Flow) {
	if f := e.p.links.front(e.p.holder(flow.Local.Addr())); f != nil {
		_ = e.notifyConnections(f, stale.Waiting, flow) // the next attempt to send says it again
	}
}

func (e *engine) notifyConnections(f *front, p stale.Priority, flows ...sipmsg.Flow) error {
	return f.Notify(rpc.Connections, rpc.Encode(rpc.ConnectionsMsg{Group: e.group.ID, Priority: uint8(p), Flows: flows}))
}
