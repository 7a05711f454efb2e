package rpc

import "bellwether/cscf/sipmsg"

// Methods about TCP connections.
const (
	Connections     = "connections"      // worker to front, notification: ConnectionsMsg
	Roster          = "roster"           // front to front, notification: stale.Change; as an empty call, it asks whether the front takes those
	ConnectedPhones = "connected-phones" // front to front, call: the name of a node, the number of phones connected to its service addresses
)

// ConnectionsMsg names connections that a group has at service addresses which the front holds.
// The front probes those that the cluster has lost.
type ConnectionsMsg struct {
	Group    uint32        `cbor:"1,keyasint"`
	Priority uint8         `cbor:"2,keyasint"` // a stale.Priority
	Flows    []sipmsg.Flow `cbor:"3,keyasint"`
}
