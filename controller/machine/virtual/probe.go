package virtual

import (
	"net/netip"
	"slices"
)

// Probe implements vip.Prober. A peer that has the connection answers with an empty segment.
func (p *Process) Probe(local netip.AddrPort, peers []netip.AddrPort) error {
	return p.call(func() {
		for _, peer := range peers {
			_, peer, passes := p.net.translate(local, peer)
			if h := p.net.route(p.host, peer.Addr()); passes && h != nil && p.host.has(local.Addr()) {
				h.answerProbe(peer, local)
			}
		}
	})
}

func (h *Host) answerProbe(local, remote netip.AddrPort) {
	for p := range h.processes {
		for s := range p.sockets {
			if c, ok := s.(*conn); ok && c.local == local && c.peer.local == remote {
				h.net.after(3*latency, func() { c.deliver(segment{}) })
			}
		}
	}
}

// DropRefusals implements vip.Prober.
func (p *Process) DropRefusals(a netip.Addr, ports []uint16) error {
	return p.call(func() { p.host.neverRefused[a] = slices.Clone(ports) })
}
