// Package control keeps the media gateway of a front process in line with the sessions
// that the ALGs have at the service addresses of that node (the Iq interface of TS 23.334).
//
// There is one exchange: the front polls each ALG with the revision that it has, and
// the ALG replies as soon as it has a later one. An ALG that does not know the revision
// replies with all its sessions. That covers a worker's failover, a front's restart, a
// moved address and a lost message alike. The package knows no SIP and no SDP.
//
// While an ALG does not reply, its sessions keep running. Polls and updates hold keys,
// and must not be logged.
package control

import (
	"fmt"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/relay/session"
)

// PollQuery is for the ALG of a P-CSCF.
var PollQuery = role.Query[Poll, Update]{Name: "media", Encoding: role.UnixCBOR, Idempotent: true}

// Position identifies a state of an ALG's sessions.
type Position struct {
	Instance uint64 // random for each start of the ALG; never 0
	Revision uint64
}

// Poll asks an ALG for the changes after a position.
type Poll struct {
	Position
	Node      string
	Gateway   uint64            // random for each time that a front begins to follow the ALG
	Number    uint64            // counts its polls
	Wait      time.Duration     // for a change, at most
	Reports   []session.Report  `json:",omitempty"`
	Resume    map[string][]byte `json:",omitempty"` // by session, where it has changed
	Handovers map[string]int    `json:",omitempty"` // of the sessions in Resume, as the gateway has them
	Scanned   bool              `json:",omitempty"` // Busy is set
	Busy      []uint16          `json:",omitempty"` // ports of the range that others have bound
	Unbound   []string          `json:",omitempty"` // sessions for which the gateway keeps failing to open any socket

	Keys map[string][]session.Key `json:",omitempty"` // DTMF, of the sessions in Resume

	CodecsDown bool `json:",omitempty"` // the gateway cannot transcode
	AMR        bool `json:",omitempty"` // its node has the AMR program

	// Host is the group at whose address the sessions are, see Hosts; 0: the polled group.
	// Each host has its own Position and Gateway.
	Host   state.GroupID `json:",omitempty"`
	Others int           `json:",omitempty"` // the gateway's sessions that this poll is not about
}

// Update leads from the position of a Poll to the current one.
type Update struct {
	Position
	Full   bool              `json:",omitempty"` // Put has all sessions
	Put    []session.Session `json:",omitempty"`
	Delete []string          `json:",omitempty"`
	// Unstored has the sessions whose Resume in the poll is not safe yet.
	Unstored []string `json:",omitempty"`

	Refused session.Refusals `json:",omitzero"` // since the start of the ALG
}

// SessionID names a session at the gateway. half is "orig" at the caller's edge and
// "term" at the callee's, and unique has no space.
func SessionID(g state.GroupID, unique, half, callID string) string {
	return fmt.Sprintf("%d/%s %s %.256s", g, unique, half, callID)
}

// CallOf returns the Call-ID, cut to 256 characters, and the half in a SessionID.
func CallOf(id string) (callID, half string) {
	_, rest, _ := strings.Cut(id, " ")
	half, callID, _ = strings.Cut(rest, " ")
	return callID, half
}
