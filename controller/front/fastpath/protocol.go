// Package fastpath lets a worker process read and write the UDP of its own phones, so that
// their messages wake one process, not two. The front of the node is the slow path, and
// stays in charge: see docs/internals/message-path.md.
//
// The worker process adds a socket to the front's SO_REUSEPORT group. It uses the socket
// only under a [Grant], which it renews while there is traffic. The front steers datagrams
// to that socket ([Steer]) while most of them are for it ([Share]). The worker process
// returns each datagram that it cannot decide alone, and reports the others, so the
// front's guard, tables and counters see all traffic.
//
// Invariants: nothing is delivered or sent without a valid grant; a message on the fast
// path does not overtake one of its call on the slow path.
//
// Failure modes: when the worker process exits, the kernel gives all datagrams to the front
// at once. When either process stalls, the grant expires after [GrantFor], and the datagrams
// that were steered meanwhile are late or lost.
package fastpath

import (
	"bytes"
	"net/netip"
	"time"
)

const (
	// GrantFor is the life of a grant from its request. It is shorter than any stall after
	// which another node may have the service address.
	GrantFor   = 300 * time.Millisecond
	renewEvery = 100 * time.Millisecond
)

// The methods, from a worker process to its own front. Both go by the link that carries SIP.
const (
	RenewMethod  = "fast-path"        // call: Grant (the one in use), Grant
	ReportMethod = "fast-path-report" // notification: Report
)

// Grant lists the entries at which a worker process may have a socket.
type Grant []Entry

// Entry is a UDP address of the P-CSCF.
type Entry struct {
	Addr    netip.AddrPort
	Send    bool // the socket may be used
	Steered bool // datagrams are steered to the socket
}

// Report is what happened at a socket since its last report.
type Report struct {
	Addr      netip.AddrPort
	Sent      uint64
	Lost      uint64 // datagrams that could not be returned
	Datagrams []Datagram
}

// Datagram is one that the worker process has read.
type Datagram struct {
	_     struct{} `cbor:",toarray"`
	From  netip.AddrPort
	Group uint32 // that has taken it; 0: it is returned
	Raw   []byte // if it is returned, or is an admitted request outside a dialog
}

// NeedsFront reports whether a message has to leave by the front: a refusal that the guard
// charges for, or a response that frees a place in the backlog. That to a REGISTER must not
// overtake the binding of its flow either.
func NeedsFront(raw []byte) bool {
	status, response := bytes.CutPrefix(raw, []byte("SIP/2.0 "))
	if !response {
		return false
	}
	_, cseq, found := bytes.Cut(status, []byte("\nCSeq:")) // any other spelling takes the slow path
	cseq, _, _ = bytes.Cut(cseq, []byte("\n"))
	return !found || bytes.Contains(cseq, []byte("REGISTER")) || bytes.Contains(cseq, []byte("SUBSCRIBE")) ||
		bytes.HasPrefix(status, []byte("403")) || bytes.HasPrefix(status, []byte("404"))
}
