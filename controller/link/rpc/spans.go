package rpc

import "time"

// SpansMsg is the recent past of a node, as its front has measured it.
type SpansMsg struct {
	Held   []Span `cbor:"1,keyasint,omitempty"` // Subject is the node whose service addresses it held
	Faults []Span `cbor:"2,keyasint,omitempty"` // Subject is the cause of an incident
}

// Span is a time in the past. It is given in ages, so the clocks of the nodes need not agree.
type Span struct {
	ID      uint64        `cbor:"1,keyasint"`
	Subject string        `cbor:"2,keyasint"`
	Began   time.Duration `cbor:"3,keyasint"`
	Ended   time.Duration `cbor:"4,keyasint,omitempty"` // or was last seen to go on
}
