package rpc

import "time"

// EmergencyCalls is a notification from a worker process to every front: []EmergencyCall.
const EmergencyCalls = "emergency-calls"

// EmergencyCall is the state of a recent emergency call. Of two with one ID, the later counts.
type EmergencyCall struct {
	ID   string    `cbor:"1,keyasint"`
	At   time.Time `cbor:"2,keyasint"`
	Text string    `cbor:"3,keyasint"` // caller, number and result
}
