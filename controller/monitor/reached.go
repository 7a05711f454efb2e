package monitor

import (
	"bytes"
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/front"
	"bellwether/controller/machine"
)

// A node learns from the other nodes' probes whether SIP gets through to it. One that holds no
// service address answers them at the SIP port of its own address, its spare port. So it learns of a
// repair, and the others learn whether it is better off.

const (
	// In these times the network may still lead a moved address to its last holder. A hook may run for 30 s.
	announcedWithin = 3 * time.Second
	routedWithin    = 40 * time.Second

	busyFrom = 20 // messages turned away between two readings
	busyFor  = 5 * time.Second
)

// allProbes returns this node's probes and those of the nodes that have lately reported, by prober.
// A node whose own link is in doubt is no witness against another.
func (mon *Monitor) allProbes(now time.Time) map[string][]fitness.Probe {
	all := map[string][]fitness.Probe{}
	add := func(prober string, r fitness.Report, probes []fitness.Probe) {
		if r.Unplugged() || r.Deaf() {
			probes = slices.DeleteFunc(slices.Clone(probes), func(p fitness.Probe) bool { return p.Node != prober })
		}
		all[prober] = probes
	}
	add(mon.cfg.Node, mon.cfg.Fitness.Report(), mon.reachability.probes())
	for node, r := range mon.fronts.recent(now) {
		if now.Sub(r.received) <= reportFresh {
			add(node, r.Report, r.Probes)
		}
	}
	return all
}

// servicePort is a port of one of the node's own service addresses.
type servicePort struct {
	fitness.Port
	link   *serviceLink
	probed atomic.Pointer[fitness.Port] // where the other nodes are asked to probe it; nil: nowhere

	// Of watchLinks.
	watch      fitness.AddressWatch
	closeSpare func() // nil while it has none
	load       uint64 // see busy
	loadRead   time.Duration
	busyUntil  time.Duration
}

// readPorts adds the verdicts on the node's ports to a reading.
func (mon *Monitor) readPorts(ctx context.Context, wg *sync.WaitGroup, r *fitness.LinkReading) {
	probes, away, unanswered := mon.allProbes(time.Now()), false, false
	for _, p := range mon.ports {
		s := mon.sight(p, probes)
		reach := p.watch.See(s)
		mon.offer(ctx, wg, p, s.Holds)
		unanswered = unanswered || !p.Stream && s.Probed && s.Loss.Doubtful()
		away = away || p.watch.Banished()
		if reach != fitness.Reached {
			r.Ports = append(r.Ports, fitness.PortReading{Port: p.Port, Reach: reach})
		}
	}
	mon.unanswered.Store(unanswered)
	switch { // an address that could not be brought up is no longer tried once it has moved
	case away:
		r.Unbound = cmp.Or(r.Unbound, mon.unbound)
	case r.Unbound != "" || len(r.Ports) == 0:
		mon.unbound = r.Unbound
	}
}

// sight is what the probes say of a port. That of UDP is judged at every address that the node holds.
func (mon *Monitor) sight(p *servicePort, probes map[string][]fitness.Probe) fitness.AddressSight {
	self, st := mon.cfg.Node, mon.cfg.Controller.State()
	held := slices.DeleteFunc(udpPorts(entriesAt(st, self)), func(o fitness.Port) bool { return !p.Like(o) })
	s := fitness.AddressSight{Now: mon.cfg.Machine.Now(), Holds: len(held) > 0 || st.Holder(self) == self, Grace: announcedWithin, Loss: fitness.TotalLoss}
	if p.link.fixed.Load() {
		return s // no other node could take the address, so address_unreachable tells of it
	}
	if p.link.index.Load() == 0 {
		s.Grace = routedWithin
	}
	if probed := p.probed.Load(); probed != nil && s.Holds == (*probed == p.Port) {
		held = append(held, *probed)
	}
	for prober, all := range probes {
		for _, probe := range all {
			switch {
			case probe.Node == prober || !p.Like(probe.Port):
			case probe.Node != self:
				// A firewall that rejects a connection answers as a closed port does.
				listens := !p.Stream || st.IsServiceAddr(probe.Port.At.Addr())
				s.OthersAnswer = s.OthersAnswer || listens && probe.Loss.Answers()
			case slices.Contains(held, probe.Port):
				s.Probed, s.Loss = true, min(s.Loss, probe.Loss)
			}
		}
	}
	s.Busy = s.Probed && !s.Loss.Answers() && s.OthersAnswer && p.busy(mon.cfg.Front.Stats(), s.Now)
	return s
}

// busy tells a flood or an overload, which would follow the addresses to another node. The front
// then turns messages away, or accepts connections at its own pace.
func (p *servicePort) busy(stats front.Stats, now time.Duration) bool {
	load, much := stats.Accepted, uint64(1)
	if !p.Stream {
		load, much = stats.Dropped[front.LinkFull.String()]+stats.Dropped[front.SocketFull.String()], busyFrom
		for _, refused := range stats.Refused {
			load += refused
		}
	}
	if now-p.loadRead < time.Second && load >= p.load+much {
		p.busyUntil = now + busyFor
	}
	p.load, p.loadRead = load, now
	return now < p.busyUntil
}

// offer tells the other nodes where to probe a port. Without a spare, the address returns on trial.
func (mon *Monitor) offer(ctx context.Context, wg *sync.WaitGroup, p *servicePort, holds bool) {
	switch spare := !holds && (!p.Stream || p.watch.Banished()); {
	case spare && p.closeSpare == nil:
		p.probed.Store(mon.openSpare(ctx, wg, p))
	case spare:
	case p.closeSpare != nil:
		p.closeSpare()
		p.closeSpare = nil
		p.probed.Store(nil)
	case p.Stream && holds:
		p.probed.Store(&p.Port)
	default:
		p.probed.Store(nil)
	}
}

// openSpare returns nil if it cannot. A closed TCP port answers as well as an open one.
func (mon *Monitor) openSpare(ctx context.Context, wg *sync.WaitGroup, p *servicePort) *fitness.Port {
	own, ok := sourceFor(ctx, mon.cfg.Machine, p.At)
	if !ok || mon.cfg.Controller.State().IsServiceAddr(own) { // the machine is still giving that up
		return nil
	}
	spare := &fitness.Port{At: netip.AddrPortFrom(own, p.At.Port()), Stream: p.Stream}
	if p.Stream {
		p.closeSpare = func() {}
		return spare
	}
	c, err := mon.cfg.Machine.BindUDP(spare.At)
	if err != nil {
		return nil
	}
	ctx, p.closeSpare = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = c.Close() }) // which ends the read
	wg.Go(func() { answerProbes(c) })
	return spare
}

// answerProbes works until c is closed. Its answer is shorter than any probe.
func answerProbes(c machine.UDPConn) {
	request := make([]byte, 1024)
	for {
		n, from, err := c.ReadFromUDPAddrPort(request)
		if err != nil {
			return
		}
		if bytes.HasPrefix(request[:n], []byte("OPTIONS ")) && bytes.Contains(request[:n], []byte("Call-ID: "+probeCallID)) {
			_, _ = c.WriteToUDPAddrPort([]byte("SIP/2.0 200 OK\r\n\r\n"), from) // the prober counts a loss
		}
	}
}
