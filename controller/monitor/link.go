package monitor

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/front/stun"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/vip"
)

// A node whose service address is in the network of its cluster address loses its lease with
// that link. One with two networks has to look: it asks the other fronts at their service
// addresses. If none answers, it asks the hosts that it or another node has lately reached
// there, since of two nodes each would else take itself for the faulty one.

const (
	carrierEvery  = 200 * time.Millisecond
	linkEvery     = time.Second
	answerWithin  = 500 * time.Millisecond
	reportFresh   = 1500 * time.Millisecond // a front that has said nothing for longer may be dead
	restartedFor  = 4 * time.Second         // after an exit, in which the next front first finds a silent link
	confirmAfter  = 6 * time.Second         // see fitness.LinkReading.Unconfirmed
	maxNeighbours = 8                       // that a node names
	discardPort   = 9
)

// Interfaces are those of the machine. They are safe for concurrent use.
type Interfaces interface {
	Find(a netip.Addr, name string) (vip.Place, error)
	// Carrier returns the name of an interface, and whether it has one.
	Carrier(index int) (name string, up bool)
	// Neighbours lists the hosts with which an interface has exchanged packets, the likeliest to answer first.
	Neighbours(index int) []netip.Addr
}

// serviceLink is the link of one of the node's own service addresses.
type serviceLink struct {
	addr   netip.Addr
	index  atomic.Int64 // of its interface; 0: unknown
	fixed  atomic.Bool  // the address is configured on the machine, so it cannot move
	silent atomic.Bool
	said   atomic.Pointer[rpc.LinkReport] // nil while the other fronts answer

	// Of watchLinks.
	gateway  gateway
	answered time.Time // when it was last not silent
}

// watchLinks reads the links, and with them the processes, until ctx ends.
func (mon *Monitor) watchLinks(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, l := range mon.links {
		wg.Go(func() { mon.probeLink(ctx, l) })
	}
	for {
		mon.probeAddresses(ctx, &wg)
		r := fitness.LinkReading{Unbound: mon.cfg.Addresses.Trouble(), Restarted: mon.restarted()}
		mon.readPorts(ctx, &wg, &r)
		for _, l := range mon.links {
			if index := int(l.index.Load()); index != 0 {
				if name, up := mon.cfg.Interfaces.Carrier(index); !up {
					r.NoCarrier = name
				}
			}
			if mon.lostGateway(ctx, l) {
				r.NoGateway = l.addr
			}
			if l.silent.Load() {
				r.Silent, r.Unconfirmed = l.addr, time.Since(l.answered) < confirmAfter && mon.othersLoseProbes(l)
			} else {
				l.answered = time.Now()
			}
		}
		mon.cfg.Fitness.Observe(mon.cfg.Machine.Now(), r)
		mon.readProcesses()
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(carrierEvery):
		}
	}
}

// othersLoseProbes reports whether a node loses its SIP probes of a third one, in the family of a link.
func (mon *Monitor) othersLoseProbes(l *serviceLink) bool {
	st := mon.cfg.Controller.State()
	for prober, r := range mon.fronts.recent(time.Now()) {
		for _, p := range r.Probes {
			third, at := p.Node != prober && p.Node != mon.cfg.Node, p.Port.At.Addr()
			if third && !p.Port.Stream && at.Is4() == l.addr.Is4() && st.IsServiceAddr(at) && p.Loss > fitness.Unprobed {
				return true
			}
		}
	}
	return false
}

// probeLink finds out whether a link is silent, until ctx ends.
func (mon *Monitor) probeLink(ctx context.Context, l *serviceLink) {
	for round := 0; ctx.Err() == nil; round++ {
		var next <-chan time.Time
		if mon.secondNetwork(l) && !mon.askFronts(ctx, l, round) {
			next = time.After(answerWithin)
			l.silent.Store(!mon.askAll(ctx, l))
		} else {
			every := linkEvery
			if mon.restarted() { // it asks as soon as it knows whom
				every = carrierEvery
			}
			next = cadence.After(every)
			l.silent.Store(false)
			l.said.Store(nil)
		}
		select {
		case <-ctx.Done():
		case <-next:
		}
	}
}

// secondNetwork notes the interface of a link, and reports whether the node has a second
// network there. An address that a hook routes has none.
func (mon *Monitor) secondNetwork(l *serviceLink) bool {
	own, err := mon.cfg.Interfaces.Find(l.addr, mon.cfg.Interface)
	if err != nil || own.Interface == 0 {
		return false // an interface that is down has lost its IPv6 addresses, so the last one stands
	}
	l.index.Store(int64(own.Interface))
	l.fixed.Store(own.Lasting)
	cluster, err := mon.cfg.Interfaces.Find(mon.cfg.ClusterAddr, "")
	return err == nil && cluster.Interface != own.Interface
}

// peerEntries returns the SIP ports, in the family of a link, at which other fronts should answer now.
func (mon *Monitor) peerEntries(l *serviceLink) (entries []netip.AddrPort) {
	if _, led := mon.cfg.Controller.Leader(); !led && l.said.Load() == nil {
		return nil // the holders may be outdated, which is no reason to doubt the link, nor to trust it again
	}
	st, now := mon.cfg.Controller.State(), time.Now()
	reports := mon.fronts.recent(now)
	for n := range st.Nodes() {
		r, ok := reports[st.Holder(n.Name)]
		if !ok || now.Sub(r.received) > reportFresh || r.Report.Explains() {
			continue
		}
		for _, service := range []netip.Addr{n.Service, n.Service6} {
			if service.IsValid() && service.Is4() == l.addr.Is4() {
				entries = append(entries, netip.AddrPortFrom(service, n.P))
			}
		}
	}
	return entries
}

// askFronts reports whether there is no reason to doubt a link. It asks one front in each
// round. A node that holds all addresses has none to ask, and learns from the others: it
// doubts its link if one of them reaches only neighbours, and trusts it again when they reach it.
func (mon *Monitor) askFronts(ctx context.Context, l *serviceLink, round int) bool {
	entries := mon.peerEntries(l)
	if len(entries) == 0 {
		return !slices.ContainsFunc(mon.peerLinks(l.addr), func(r rpc.LinkReport) bool { return r.Answered || l.silent.Load() })
	}
	return !l.silent.Load() && mon.answers(ctx, []netip.AddrPort{entries[round%len(entries)]}, nil)
}

// askAll reports whether any front or neighbour answers.
func (mon *Monitor) askAll(ctx context.Context, l *serviceLink) bool {
	report := rpc.LinkReport{Address: l.addr}
	if before := l.said.Load(); before != nil {
		report = *before
	} else {
		all := mon.cfg.Interfaces.Neighbours(int(l.index.Load()))
		report.Neighbours = all[:min(len(all), maxNeighbours)]
		l.said.Store(&rpc.LinkReport{Address: l.addr, Neighbours: report.Neighbours})
		mon.publishSoon()
	}
	hosts := slices.Clone(report.Neighbours)
	for _, r := range mon.peerLinks(l.addr) {
		hosts = append(hosts, r.Neighbours[:min(len(r.Neighbours), maxNeighbours)]...)
	}
	slices.SortFunc(hosts, netip.Addr.Compare)
	hosts = slices.DeleteFunc(slices.Compact(hosts), func(a netip.Addr) bool {
		place, err := mon.cfg.Interfaces.Find(a, "")
		return err != nil || place.Present || place.Interface != int(l.index.Load())
	})
	report.Answered = mon.answers(ctx, mon.peerEntries(l), hosts)
	l.said.Store(&report)
	return report.Answered
}

// peerLinks returns what other fronts say of their links, in the family of a.
func (mon *Monitor) peerLinks(a netip.Addr) (reports []rpc.LinkReport) {
	for _, r := range mon.fronts.recent(time.Now()) {
		for _, l := range r.Links {
			if l.Address.Is4() == a.Is4() {
				reports = append(reports, l)
			}
		}
	}
	return reports
}

// answers reports whether a packet comes back from any of them. A front gets a STUN keep-alive,
// which needs no worker, and another host a SYN to a port that is closed as a rule.
func (mon *Monitor) answers(ctx context.Context, fronts []netip.AddrPort, hosts []netip.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	var wg sync.WaitGroup
	var answered atomic.Bool
	try := func(network string, to netip.AddrPort) {
		if err := mon.touch(ctx, network, to); err == nil || errors.Is(err, syscall.ECONNREFUSED) {
			answered.Store(true)
			cancel()
		}
	}
	for _, entry := range fronts {
		wg.Go(func() { try("udp", entry) })
	}
	for _, host := range hosts {
		wg.Go(func() { try("tcp", netip.AddrPortFrom(host, discardPort)) })
	}
	wg.Wait()
	return answered.Load()
}

func (mon *Monitor) touch(ctx context.Context, network string, to netip.AddrPort) error {
	c, err := mon.cfg.Machine.Dial(ctx, net.Dialer{}, network, to.String())
	if err != nil {
		return err
	}
	if network == "udp" {
		defer context.AfterFunc(ctx, func() { _ = c.Close() })() // which ends the read
		if _, err = c.Write(stun.Request()); err == nil {
			_, err = c.Read(make([]byte, 64))
		}
	}
	_ = c.Close() // nothing is pending
	return err
}
