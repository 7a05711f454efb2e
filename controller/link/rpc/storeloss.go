package rpc

import "time"

// StoreLoss says when a node's journal was last found to lack acknowledged writes.
type StoreLoss struct {
	Cause string        `cbor:"1,keyasint"`
	Ago   time.Duration `cbor:"2,keyasint"`
	// Served says that a group was served from that journal, with no standby in sync.
	Served    bool          `cbor:"3,keyasint,omitempty"`
	ServedAgo time.Duration `cbor:"4,keyasint,omitempty"`
}
