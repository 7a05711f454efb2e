package monitor

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/machine"
)

// A node learns from the other nodes' probes whether SIP gets through to it. One that has given up
// its addresses for that reason answers their probes at the SIP port of its own address, its spare
// port, so that it also learns of the repair.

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

// readReach judges one of the node's own address families.
func (mon *Monitor) readReach(ctx context.Context, wg *sync.WaitGroup, l *serviceLink, probes map[string][]fitness.Probe) fitness.Reach {
	if l.fixed.Load() {
		return fitness.Reached // no other node could take the address, so address_unreachable tells of it
	}
	self := mon.cfg.Node
	ofFamily := func(a netip.AddrPort) bool { return a.Addr().Is4() == l.addr.Is4() }
	ports := slices.DeleteFunc(entriesAt(mon.cfg.Controller.State(), self), func(a netip.AddrPort) bool { return !ofFamily(a) })
	s := fitness.AddressSight{Now: mon.cfg.Machine.Now(), Holds: len(ports) > 0, Grace: announcedWithin, Loss: fitness.TotalLoss}
	if l.index.Load() == 0 {
		s.Grace = routedWithin
	}
	if spare := l.spare.Load(); spare != nil && !s.Holds {
		ports = append(ports, spare.at)
	}
	for prober, all := range probes {
		for _, p := range all {
			switch {
			case p.Node == prober || !ofFamily(p.Port):
			case p.Node != self:
				s.OthersAnswer = s.OthersAnswer || p.Loss.Answers()
			case slices.Contains(ports, p.Port):
				s.Probed, s.Loss = true, min(s.Loss, p.Loss)
			}
		}
	}
	if s.Probed && !s.Loss.Answers() {
		s.Busy = l.load.busy(mon.turnedAway(), s.Now)
	}
	reach := l.watch.See(s)
	mon.keepSpare(ctx, wg, l)
	return reach
}

// turnedAway counts the messages that the front has refused, or had no room for.
func (mon *Monitor) turnedAway() uint64 {
	stats := mon.cfg.Front.Stats()
	n := stats.Dropped["link-full"] + stats.Dropped["socket-full"]
	for _, refused := range stats.Refused {
		n += refused
	}
	return n
}

// loadWatch tells a flood or an overload, which would follow the addresses to another node.
type loadWatch struct {
	turnedAway uint64
	read       time.Duration
	until      time.Duration
}

func (w *loadWatch) busy(turnedAway uint64, now time.Duration) bool {
	if now-w.read < time.Second && turnedAway >= w.turnedAway+busyFrom {
		w.until = now + busyFor
	}
	w.turnedAway, w.read = turnedAway, now
	return now < w.until
}

// sparePort answers the nodes' probes, and nothing else.
type sparePort struct {
	at   netip.AddrPort
	stop context.CancelFunc
}

// keepSpare opens or closes the spare port of a link. Without one, the address returns on trial.
func (mon *Monitor) keepSpare(ctx context.Context, wg *sync.WaitGroup, l *serviceLink) {
	switch spare := l.spare.Load(); {
	case spare != nil && !l.watch.NeedsSpare():
		spare.stop()
		l.spare.Store(nil)
	case spare == nil && l.watch.NeedsSpare():
		own, ok := sourceFor(ctx, mon.cfg.Machine, netip.AddrPortFrom(l.addr, l.port))
		if !ok || own == l.addr { // the machine is still giving it up
			return
		}
		at := netip.AddrPortFrom(own, l.port)
		c, err := mon.cfg.Machine.BindUDP(at)
		if err != nil {
			return
		}
		ctx, stop := context.WithCancel(ctx)
		context.AfterFunc(ctx, func() { _ = c.Close() }) // which ends the read
		wg.Go(func() { answerProbes(c) })
		l.spare.Store(&sparePort{at, stop})
		mon.publishSoon()
	}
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
