// Package virtual simulates machines on one or two subnets, inside a testing/synctest bubble:
// their processes, sockets, addresses, disks and NAT routers. A Process is a machine.Virtual.
//
// It does not schedule goroutines, so a seed fixes the rates of the faults and not the
// order of events. It has no socket options, no flow control and one time of day.
//
// One lock guards everything, and every wait is one that lets virtual time pass. A
// connection delivers its bytes in order or breaks. A process that has ended changes
// nothing any more. Errors are the kernel's, as syscall.Errno.
package virtual

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// latency is the time of a packet between two hosts of a healthy network.
const latency = 250 * time.Microsecond

// Impairment is what the network does to the packets between hosts.
type Impairment struct {
	Delay     time.Duration
	Jitter    time.Duration // a random delay up to this, which reorders datagrams
	Loss      float64       // 0 to 1; a connection retransmits
	Duplicate float64       // 0 to 1, of datagrams
}

// Network is a subnet with its hosts. All methods of this package are safe for
// concurrent use.
type Network struct {
	// Tap sees what is written to each socket. Set it before the first one opens.
	Tap func(from, to netip.AddrPort, data []byte)
	// Steered counts the datagrams that a socket has steered to another.
	Steered atomic.Int64
	// StaleAnnouncements counts those of an address that another host has added since.
	StaleAnnouncements atomic.Int64

	mu         sync.Mutex
	random     *rand.Rand
	hosts      []*Host
	nats       []*nat
	holders    map[netip.Addr]*Host // that was the last to add a service address
	cuts       map[cut]bool
	impairment Impairment
	lastPID    int
}

// cut is a path that loses every packet.
type cut struct {
	from, to *Host
	process  string // if set: only the connections of this process of from, both ways
}

// NewNetwork returns a network without hosts.
func NewNetwork(seed uint64) *Network {
	return &Network{
		random: rand.New(rand.NewPCG(seed, 1)), cuts: map[cut]bool{}, holders: map[netip.Addr]*Host{},
		Tap: func(_, _ netip.AddrPort, _ []byte) {},
	}
}

// Cut loses every packet from one host to another.
func (n *Network) Cut(from, to *Host) { n.CutConnections(from, "", to) }

// CutConnections loses the packets of the connections between the processes of a name
// and another host, as a firewall would.
func (n *Network) CutConnections(from *Host, process string, to *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[cut{from, to, process}] = true
}

// Impair applies to all packets from now on.
func (n *Network) Impair(i Impairment) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.impairment = i
}

// Restore undoes all cuts and the impairment.
func (n *Network) Restore() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
	n.impairment = Impairment{}
}

// reaches reports whether packets pass between two hosts in the subnet of a.
func (n *Network) reaches(from, to *Host, a netip.Addr) bool {
	return !from.off && !to.off && !n.cuts[cut{from: from, to: to}] && from.nicFor(a).passes() && to.nicFor(a).passes()
}

// route returns the host that gets a packet, nil if the packet is lost.
func (n *Network) route(from *Host, to netip.Addr) *Host {
	if from.has(to) {
		return from
	}
	// ARP. It is repeated for a machine that is off, since a clone may have its address.
	if known := from.neighbours[to]; known == nil || known.off && known.owns(to) {
		for _, h := range n.hosts {
			if h.has(to) && n.reaches(from, h, to) && n.reaches(h, from, to) {
				from.neighbours[to] = h
			}
		}
	}
	h := from.neighbours[to]
	if h == nil || !h.has(to) || !n.reaches(from, h, to) || n.chance(n.impairment.Loss) {
		return nil
	}
	if from.drops(to) || n.chance(from.nicFor(to).Loss) || n.chance(h.nicFor(to).Loss) {
		return nil
	}
	return h
}

func (n *Network) chance(p float64) bool { return p > 0 && n.random.Float64() < p }

// delay draws the time of one packet.
func (n *Network) delay(from, to *Host, a netip.Addr) time.Duration {
	if from == to {
		return 0
	}
	return latency + from.distance + to.distance + from.nicFor(a).Delay + to.nicFor(a).Delay + n.impairment.Delay + time.Duration(n.random.Int64N(int64(n.impairment.Jitter)+1))
}

// after runs fn under the lock, which the caller holds: at once if d is 0.
func (n *Network) after(d time.Duration, fn func()) {
	if d <= 0 {
		fn()
		return
	}
	time.AfterFunc(d, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		fn()
	})
}
