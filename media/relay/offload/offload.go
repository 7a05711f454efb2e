// Package offload lets the kernel forward the plain RTP of package relay.
//
// The table is a cache. The kernel forwards a packet only if it continues its stream: the same
// source, SSRC and payload type, and the next sequence number. Every other packet reaches the
// relay's socket, so latching and the count of losses are the relay's alone.
package offload

import (
	"net/netip"
	"time"
)

// Route says that a packet from From to In leaves from Out to To.
type Route struct {
	From, In, Out, To netip.AddrPort
	ClockRate         uint32 // in Hz; 0: the jitter is not measured
	DSCP              uint8
}

// State describes a stream by its last packet.
type State struct {
	SSRC        uint32
	PayloadType uint8
	Seq         uint16
	Timestamp   uint32
	Heard       time.Time
	Jitter      time.Duration // RFC 3550 A.8
}

// Table has the streams that the kernel forwards. It is safe for concurrent use.
type Table interface {
	// Add returns a stopped entry, or nil if the table is off, full or unavailable. It does not
	// block: the entry takes effect a moment later, or never if it is refused.
	Add(Route) Entry
}

// Entry is one direction of a stream, for one goroutine at a time. No method blocks.
type Entry interface {
	// Start has the packets after this one forwarded. It reports false if the entry is gone.
	Start(State) bool
	// Read returns the state of a started entry.
	Read() State
	// Stop is Read, and leaves all later packets to the relay.
	Stop() State
	// Remove stops the entry and frees it.
	Remove()
}
