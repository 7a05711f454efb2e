package trace

import (
	"bytes"
	"slices"
)

// HSS is the end of a hop that is the HSS. No worker has this id.
const HSS = "HSS"

// PCRF is the same for the PCRF.
const PCRF = "PCRF"

const (
	diameterMark = "Diameter/" // no SIP message begins so
	userMark     = "\r\nUser: "
	callIDMark   = "\r\nCall-ID: "
)

// DiameterMessage returns the Raw of a Diameter message, from its text without secrets.
// It is found by a public identity, and by the Call-ID of the request that caused it.
func DiameterMessage(text, user, callID string) []byte {
	return []byte(diameterMark + "Cx " + text + userMark + user + callIDMark + callID)
}

// RxMessage is DiameterMessage for Rx, with the side of the call that the user is on.
func RxMessage(text, user, callID string, caller bool) []byte {
	side := "\r\nSide: callee"
	if caller {
		side = "\r\nSide: caller"
	}
	return []byte(diameterMark + "Rx " + text + side + userMark + user + callIDMark + callID)
}

// wantsDiameter is wants for a DiameterMessage.
func (q *Query) wantsDiameter(raw []byte) bool {
	_, trailer, _ := bytes.Cut(raw, []byte(userMark))
	user, callID, _ := bytes.Cut(trailer, []byte(callIDMark))
	if q.CallID != "" {
		return string(callID) == q.CallID
	}
	return slices.Contains(q.Users, string(user))
}
