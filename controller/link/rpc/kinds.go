package rpc

import "bellwether/controller/state"

// Methods whose content only a kind of worker reads.
const (
	Query     = "query"     // worker to front and front to worker, call: QueryMsg, the reply of the group's role
	Broadcast = "broadcast" // front to front, notification: BroadcastMsg
)

// QueryMsg is a query for the role of a group.
type QueryMsg struct {
	Group uint32 `cbor:"1,keyasint"`
	Query []byte `cbor:"2,keyasint"`
}

// BroadcastMsg is a message between the Front hooks of a kind.
type BroadcastMsg struct {
	Kind    state.Kind `cbor:"1,keyasint"`
	Message []byte     `cbor:"2,keyasint"`
}
