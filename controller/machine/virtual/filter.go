package virtual

import (
	"net/netip"
	"slices"
)

// Filter is what a host's firewall and routes do to packets; the zero value lets all pass.
type Filter struct {
	UDP, TCP []uint16   // ports at which packets from other hosts are dropped
	Loopback bool       // so are the host's own packets to those ports
	From     netip.Addr // if set, only those of the host with this address

	NoRoute []netip.Addr // to which the kernel refuses to send
	Dropped []netip.Addr // to which packets vanish, as behind a dead router
}

// SetFilter replaces the host's filter.
func (h *Host) SetFilter(f Filter) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.filter = f
}

// blocks reports whether the host drops a packet to one of the ports.
func (h *Host) blocks(ports []uint16, from *Host, port uint16) bool {
	if only := h.filter.From; only.IsValid() && !from.has(only) {
		return false
	}
	return (from != h || h.filter.Loopback) && slices.Contains(ports, port)
}

func (h *Host) lacksRoute(to netip.Addr) bool { return slices.Contains(h.filter.NoRoute, to) }

func (h *Host) drops(to netip.Addr) bool {
	return h.lacksRoute(to) || slices.Contains(h.filter.Dropped, to)
}
