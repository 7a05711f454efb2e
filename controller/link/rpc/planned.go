package rpc

// Planned tells the other fronts of a planned interruption as it begins: a PlannedMsg.
const Planned = "planned"

// PlannedMsg says that the sender is about to stop, or that it switches a group over.
type PlannedMsg struct {
	Stop   bool   `cbor:"1,keyasint,omitempty"`
	Switch uint32 `cbor:"2,keyasint,omitempty"`
}
