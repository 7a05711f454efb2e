package virtual

import (
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// LinkFault is what is wrong with an interface; the zero value is nothing.
type LinkFault struct {
	NoCarrier bool
	Silent    bool          // it has a carrier, and loses every packet
	Delay     time.Duration // of each packet, in and out
	Loss      float64       // of packets, in and out; 0 to 1
}

// nic is an interface of a host, in the /24 of its address.
type nic struct {
	addr netip.Addr
	LinkFault
}

// AddInterface connects the host to the /24 of addr. Packets to that subnet use this interface,
// and all others the first.
func (h *Host) AddInterface(addr netip.Addr) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.nics = append(h.nics, &nic{addr: addr})
}

// SetLink gives the interface that leads to addr a fault, in place of the one that it has.
func (h *Host) SetLink(addr netip.Addr, f LinkFault) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.nicFor(addr).LinkFault = f
}

func (h *Host) nicIndex(a netip.Addr) int {
	return max(0, slices.IndexFunc(h.nics, func(n *nic) bool { return netip.PrefixFrom(n.addr, 24).Contains(a) }))
}

func (h *Host) nicFor(a netip.Addr) *nic { return h.nics[h.nicIndex(a)] }

func (h *Host) owns(a netip.Addr) bool { return h.nicFor(a).addr == a }

func (n *nic) passes() bool { return !n.NoCarrier && !n.Silent }

// Carrier implements monitor.Interfaces.
func (p *Process) Carrier(index int) (name string, up bool) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	return "eth" + strconv.Itoa(index-1), !p.host.nics[index-1].NoCarrier
}

// Neighbours implements monitor.Interfaces.
func (p *Process) Neighbours(index int) (all []netip.Addr) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for a, h := range p.host.neighbours {
		if h != nil && p.host.nicIndex(a) == index-1 {
			all = append(all, a)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}

// linkDelay is what the process's interface adds to a packet to an address.
func (p *Process) linkDelay(to netip.Addr) time.Duration {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if p.host.has(to) {
		return 0
	}
	return p.host.nicFor(to).Delay
}
