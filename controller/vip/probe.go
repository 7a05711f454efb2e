package vip

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/controller/front/stale"
	"bellwether/cscf/sipmsg"
)

const (
	probeEvery = 50 * time.Millisecond
	// checkEvery is how soon the filter is back after a firewall's reload has flushed it.
	checkEvery = 10 * time.Second
	checkAgain = time.Second // after a failure
)

// Prober helps the peers of an added address to reconnect. It is safe for concurrent use.
type Prober interface {
	// Probe sends a SYN-ACK to each peer. One that still has the connection answers
	// (RFC 5961 §4), and the kernel resets it. Without peers, Probe tells whether it could.
	Probe(local netip.AddrPort, peers []netip.AddrPort) error
	// DropRefusals makes the kernel ignore a SYN to these ports while nobody listens, also
	// after the process has ended. The retransmitted SYN then reaches the next holder.
	DropRefusals(a netip.Addr, ports []uint16) error
}

// probing is what Run shares with the goroutines that use the Prober.
type probing struct {
	changed chan struct{} // capacity 1

	mu        sync.Mutex
	announced map[netip.Addr]bool // and listened at; replaced, never changed
	failure   string
}

func (p *probing) addresses() map[netip.Addr]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.announced
}

// ProbeFailure returns why this node cannot help phones to reconnect, or "".
func (a *Addresses) ProbeFailure() string {
	a.probing.mu.Lock()
	defer a.probing.mu.Unlock()
	return a.probing.failure
}

// publishAnnounced follows each settle.
func (a *Addresses) publishAnnounced() {
	p, next := &a.probing, map[netip.Addr]bool{}
	for _, e := range a.entries {
		if at := a.added[e.Addr.Addr()]; at != nil && at.announced > 0 && a.lost == 0 && !a.stale {
			next[e.Addr.Addr()] = true
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !maps.Equal(p.announced, next) {
		p.announced = maps.Clone(next)
		select {
		case p.changed <- struct{}{}:
		default:
		}
	}
}

// keepFilter has the refusals of each announced address dropped, and notes what the Prober lacks.
func (a *Addresses) keepFilter(ctx context.Context) {
	for pause := checkEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-a.probing.changed:
		case <-time.After(pause):
		}
		var err error
		for _, ip := range slices.SortedFunc(maps.Keys(a.probing.addresses()), netip.Addr.Compare) {
			if ports := a.cfg.Front.StreamPorts(ip); len(ports) > 0 {
				if a.cfg.OtherPorts != nil {
					ports = append(ports, a.cfg.OtherPorts()...)
				}
				err = cmp.Or(err, a.cfg.Prober.DropRefusals(ip, ports), a.cfg.Prober.Probe(netip.AddrPortFrom(ip, ports[0]), nil))
			}
		}
		failure := ""
		if err != nil && pause == checkAgain { // the first one may be of an address that has just left
			failure = err.Error()
		}
		if pause = checkEvery; err != nil {
			pause = checkAgain
		}
		if failure != "" && failure != a.ProbeFailure() {
			a.cfg.Log.Warn("phones on TCP, TLS and WebSocket may reconnect late after a failover", "err", failure)
		}
		a.probing.mu.Lock()
		a.probing.failure = failure
		a.probing.mu.Unlock()
	}
}

// probeStale probes the front's stale connections.
func (a *Addresses) probeStale(ctx context.Context) {
	for {
		states := map[netip.Addr]stale.Address{}
		for _, e := range a.wanted(a.cfg.State()) {
			states[e.Addr.Addr()] = stale.Held
		}
		for ip := range a.probing.addresses() {
			states[ip] = stale.Announced
		}
		next := time.After(probeEvery)
		flows, more := a.cfg.Front.DueProbes(probeEvery, func(ip netip.Addr) stale.Address { return states[ip] })
		a.probe(flows)
		var added <-chan struct{}
		if !more {
			next, added = nil, a.cfg.Front.StaleAdded()
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		case <-added:
		}
	}
}

func (a *Addresses) probe(flows []sipmsg.Flow) {
	peers := map[netip.AddrPort][]netip.AddrPort{}
	for _, flow := range flows {
		peers[flow.Local] = append(peers[flow.Local], flow.Remote)
	}
	for local, some := range peers {
		if err := a.cfg.Prober.Probe(local, some); err != nil { // it is repeated, and keepFilter reports what lasts
			a.cfg.Log.Debug("probe stale connections", "address", local, "err", err)
		}
	}
}
