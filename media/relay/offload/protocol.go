package offload

import (
	"net/netip"
	"slices"
	"sync/atomic"
)

// A node and its helper share a SOCK_SEQPACKET connection. The helper sends Greeting with the
// descriptor of the slots, then Heartbeats, and at any time one line that says why it ends. The node
// sends Requests as JSON, which are not answered.

const (
	// SocketVariable names, in the environment, the helper's socket. Without it a node uses no helper.
	SocketVariable = "BELLWETHER_OFFLOAD_SOCKET"
	// Greeting changes with the layout of the slots or of a message.
	Greeting = "bellwether offload 2"
	// Heartbeat says, about once a second, that the helper still follows the machine's network.
	Heartbeat = "alive"
	// Slots is the length of the shared array. Slot 0 holds the lease, each other one a stream.
	Slots = 16384
	// MaxMessage is the size of the longest message, in bytes.
	MaxMessage = 4096
)

// Scope is where a node relays.
type Scope struct {
	Addresses []netip.Addr // the service addresses that it holds
	Low, High uint16       // its media ports
}

// Holds reports whether both local addresses of a route are in the scope.
func (s Scope) Holds(r Route) bool {
	return slices.Contains(s.Addresses, r.In.Addr()) && slices.Contains(s.Addresses, r.Out.Addr())
}

// Covers is Holds, and also checks the ports.
func (s Scope) Covers(r Route) bool {
	return s.Holds(r) && s.Low <= min(r.In.Port(), r.Out.Port()) && max(r.In.Port(), r.Out.Port()) <= s.High
}

// OneFamily reports whether all addresses are IPv4, or all IPv6.
func (r Route) OneFamily() bool {
	bits := r.From.Addr().BitLen()
	return bits == r.In.Addr().BitLen() && bits == r.Out.Addr().BitLen() && bits == r.To.Addr().BitLen()
}

// Request sets the Scope, or else the Route of a Slot. Without either it empties the slot.
type Request struct {
	Scope      *Scope `json:",omitempty"`
	Slot       uint32 `json:",omitempty"`
	Generation uint32 `json:",omitempty"`
	Route      *Route `json:",omitempty"`
}

// slot is struct slot of the eBPF program, which describes the fields.
type slot struct {
	word, settled          atomic.Uint64
	heard, arrival, jitter atomic.Int64
	timestamp, generation  atomic.Uint32
	_                      [16]byte
}

// The parts of slot.word above the sequence number.
const (
	typeShift       = 16
	armed           = 1 << 23
	generationShift = 24
	ssrcShift       = 32
)
