package rpc

// Node is a call from a worker process to a front, which passes it on to the worker process of
// a node, whatever groups that serves: NodeMsg, the service's reply. It never
// takes the control link, so it delays neither leases nor replication.
const Node = "node"

// NodeMsg is a request for a service of a node's worker process. SIP waits behind it, so bulk
// data goes in pieces of about 64 kB, each after the reply to the last.
type NodeMsg struct {
	Node    string `cbor:"1,keyasint"`
	Service string `cbor:"2,keyasint"`
	Request []byte `cbor:"3,keyasint"`
}
