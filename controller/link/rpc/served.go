package rpc

import "bellwether/controller/state"

// Served is the part of a reply that names the groups for which a worker process has answered.
type Served struct {
	Groups []state.GroupID `cbor:"15,keyasint,omitzero"`
}
