package virtual

import (
	"net/netip"
	"time"
)

const firstEphemeralPort = 32768

// Host is one machine.
type Host struct {
	net  *Network
	nics []*nic

	distance   time.Duration
	off        bool
	booted     time.Time
	processes  map[*Process]bool
	added      map[netip.Addr]time.Time // service addresses, with the end of their lifetime
	neighbours map[netip.Addr]*Host     // the ARP cache
	udp        map[netip.AddrPort][]*udpSocket
	lastDue    map[*Host]time.Time // of the datagrams from there
	listeners  map[string]*listener
	lastPort   uint16
	disk       disk
	filter     Filter

	neverRefused map[netip.Addr][]uint16 // ports, see DropRefusals
}

// AddHost adds a machine that has been running for a random time.
func (n *Network) AddHost(addr netip.Addr) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := &Host{
		net: n, nics: []*nic{{addr: addr}}, booted: time.Now().Add(-time.Minute - time.Duration(n.random.Int64N(int64(time.Hour)))),
		processes: map[*Process]bool{}, added: map[netip.Addr]time.Time{}, neighbours: map[netip.Addr]*Host{}, lastDue: map[*Host]time.Time{},
		udp: map[netip.AddrPort][]*udpSocket{}, listeners: map[string]*listener{}, disk: newDisk(), neverRefused: map[netip.Addr][]uint16{},
	}
	n.hosts = append(n.hosts, h)
	return h
}

// SetDistance delays every packet from and to the host.
func (h *Host) SetDistance(d time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.distance = d
}

// PowerOff ends all processes without a packet to their peers, and loses what was not
// synced. Start boots the host again.
func (h *Host) PowerOff() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.off = true
	for p := range h.processes {
		p.end()
	}
	clear(h.added)
	clear(h.neverRefused)
	clear(h.neighbours)
	h.disk.loseUnsynced(h.net.random)
}

func (h *Host) has(a netip.Addr) bool {
	return h.owns(a) || a.IsLoopback() || time.Now().Before(h.added[a])
}

// bind fills in the address and the port, where a socket leaves them open.
func (h *Host) bind(at, to netip.AddrPort) netip.AddrPort {
	ip := at.Addr().Unmap()
	if !ip.IsValid() {
		ip = h.nicFor(to.Addr()).addr
	}
	if at.Port() != 0 {
		return netip.AddrPortFrom(ip, at.Port())
	}
	for {
		h.lastPort = max(h.lastPort+1, firstEphemeralPort)
		if at = netip.AddrPortFrom(ip, h.lastPort); len(h.udp[at]) == 0 {
			return at
		}
	}
}

// addressPlace is vip.Place. The packages that vip imports are tested on this one.
type addressPlace = struct {
	Interface        int
	Present, Lasting bool
}

// Find implements vip.Host.
func (p *Process) Find(a netip.Addr, _ string) (place addressPlace, err error) {
	err = p.call(func() {
		place = addressPlace{Interface: 1 + p.host.nicIndex(a), Present: p.host.has(a), Lasting: p.host.owns(a)}
	})
	return place, err
}

// Keep implements vip.Host.
func (p *Process) Keep(a netip.Addr, _ int, lifetime time.Duration) error {
	return p.call(func() {
		if !p.host.has(a) {
			p.net.holders[a] = p.host
		}
		p.host.added[a] = time.Now().Add(lifetime)
	})
}

// Drop implements vip.Host.
func (p *Process) Drop(a netip.Addr, _ int) error {
	return p.call(func() { delete(p.host.added, a) })
}

// Announce implements vip.Host.
func (p *Process) Announce(a netip.Addr, _ int) error {
	return p.call(func() {
		if h := p.net.holders[a]; h != nil && h != p.host && h.has(a) {
			p.net.StaleAnnouncements.Add(1)
		}
		for _, h := range p.net.hosts {
			if h != p.host && p.net.reaches(p.host, h, a) && !p.net.chance(p.net.impairment.Loss) {
				h.neighbours[a] = p.host
			}
		}
	})
}
