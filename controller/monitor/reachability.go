package monitor

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// Each second a node sends a SIP OPTIONS to the service addresses that it holds, and to those of two
// other nodes. It also knocks at their TCP ports. While answers are missing it does so at each
// reading of the links.

const (
	probeEvery = time.Second
	// probeOffset puts a probe at an instant at which the processes are awake for their
	// heartbeats, but not at that of the load reports, which count the probe.
	probeOffset = 3 * carrierEvery
	probedPeers = 2 // by each node, whatever the size of the cluster
	steadyFrom  = 5 // answers in a row
	maxAwaited  = int(probeWithin/carrierEvery) + 1
	// unreachableAfter leaves the time to move an address, and to find what else is wrong.
	unreachableAfter = 8 * time.Second
)

var descUnreachable = prometheus.NewDesc("bellwether_addresses_unreachable",
	"Service addresses at other nodes that do not answer this node's SIP probes.", nil, nil)

// errNoPath is the result of a probe that could not leave, which says nothing about the phones' path.
var errNoPath = errors.New("cannot send")

// probeTarget is a SIP port and the node that should answer there. An address that moves becomes
// a new target, so the probes lost in a failover do not count against its next holder.
type probeTarget struct {
	fitness.Port
	holder string
}

// entriesAt returns the P-CSCF ports of the service addresses that a node holds.
func entriesAt(st *state.State, holder string) (entries []netip.AddrPort) {
	for n := range st.HeldBy(holder) {
		for _, a := range []netip.Addr{n.Service, n.Service6} {
			if a.IsValid() && n.Fronts() {
				entries = append(entries, netip.AddrPortFrom(a, n.P))
			}
		}
	}
	return entries
}

func udpPorts(entries []netip.AddrPort) (ports []fitness.Port) {
	for _, at := range entries {
		ports = append(ports, fitness.Port{At: at})
	}
	return ports
}

// following returns the probedPeers nodes that follow one by name.
func following(nodes []string, node string) []string {
	nodes = slices.DeleteFunc(slices.Sorted(slices.Values(nodes)), func(n string) bool { return n == node })
	next, _ := slices.BinarySearch(nodes, node)
	return slices.Concat(nodes[next:], nodes[:next])[:min(probedPeers, len(nodes))]
}

// peerTargets returns the ports of the nodes that self probes, of those that should answer.
// Other alarms cover the nodes that are down, or know why they do not answer.
func peerTargets(st *state.State, seen hub.Picture, fronts map[string]frontReport, self string) (targets []probeTarget) {
	if own, _ := st.Node(self); own.Witness() {
		return nil // it needs no route to the service addresses
	}
	served := false
	for g := range st.Groups() {
		load, ok := seen.Loads[g.ID]
		served = served || g.Kind == state.PCSCF && ok && !load.Silent
	}
	if !served {
		return nil // only a P-CSCF answers a probe
	}
	var peers []string
	for node, r := range fronts {
		if n, _ := st.Node(node); n.Fronts() && seen.Nodes[node] && !r.Report.Unplugged() {
			peers = append(peers, node)
		}
	}
	for _, holder := range following(peers, self) {
		for _, port := range append(udpPorts(entriesAt(st, holder)), fronts[holder].Ports...) {
			if onANetwork(port.At) {
				targets = append(targets, probeTarget{port, holder})
			}
		}
	}
	return targets
}

// onANetwork is false for a loopback address, which no other machine can probe.
func onANetwork(at netip.AddrPort) bool { return at.Addr().IsGlobalUnicast() }

// probedPath is the way to a target.
type probedPath struct {
	loss     fitness.Loss
	answered bool // ever
	inRow    int  // answers, up to steadyFrom
	awaited  int
	why      error     // of the last loss
	doubted  time.Time // since when; zero while it is not
}

func (p *probedPath) steady() bool { return p.inRow == steadyFrom }

// reachability keeps the results of this node's probes.
type reachability struct {
	mu    sync.Mutex
	paths map[probeTarget]*probedPath

	// Of the goroutine that probes.
	round time.Time
	index uint64 // of the state that named the targets
}

// aim forgets the former targets.
func (r *reachability) aim(targets []probeTarget) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	paths := make(map[probeTarget]*probedPath, len(targets))
	for _, t := range targets {
		if paths[t] = r.paths[t]; paths[t] == nil {
			paths[t], changed = &probedPath{loss: fitness.Unprobed}, true
		}
	}
	changed = changed || len(paths) != len(r.paths)
	r.paths = paths
	return changed
}

// due returns the paths to probe now. Between rounds that is none, unless a result is open. Then
// the others keep pace, so that no node looks better off only because it is probed less often.
func (r *reachability) due(round bool, self string) map[probeTarget]*probedPath {
	r.mu.Lock()
	defer r.mu.Unlock()
	due, open := map[probeTarget]*probedPath{}, false
	for t, p := range r.paths {
		dead := p.loss == fitness.TotalLoss && t.holder != self || errors.Is(p.why, errNoPath)
		open = open || !dead && (p.loss > 0 || p.awaited > 0 || p.inRow < steadyFrom)
		if (round || !dead) && p.awaited < maxAwaited {
			due[t] = p
		}
	}
	if !round && !open {
		return nil
	}
	for _, p := range due {
		p.awaited++
	}
	return due
}

// note takes the result of a probe, and reports whether it may change a verdict.
func (r *reachability) note(p *probedPath, err error, now time.Time) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, wasSteady := p.loss, p.steady()
	p.awaited--
	if p.inRow = min(p.inRow+1, steadyFrom); err != nil {
		p.inRow = 0
	}
	switch {
	case errors.Is(err, errNoPath):
		p.loss, p.why = fitness.Unprobed, err
	case err != nil:
		p.loss, p.why = p.loss.After(false), err
	case p.answered && !errors.Is(p.why, errNoPath):
		p.loss = p.loss.After(true)
	default: // what was lost while the address came up is of no account
		p.loss, p.why, p.answered = 0, nil, true
	}
	if !p.loss.Doubtful() {
		p.doubted = time.Time{}
	} else if p.doubted.IsZero() {
		p.doubted = now
	}
	return !p.loss.Alike(before) || p.steady() != wasSteady
}

// probes returns the results for the other nodes.
func (r *reachability) probes() (all []fitness.Probe) {
	r.mu.Lock()
	defer r.mu.Unlock()
	cutOff := map[netip.Addr]bool{} // a firewall that refuses a datagram drops a SYN without a word
	for t, p := range r.paths {
		cutOff[t.At.Addr()] = cutOff[t.At.Addr()] || errors.Is(p.why, errNoPath)
	}
	for t, p := range r.paths {
		if !cutOff[t.At.Addr()] {
			all = append(all, fitness.Probe{Node: t.holder, Port: t.Port, Loss: p.loss, Ever: p.answered, Steady: p.steady()})
		}
	}
	return all
}

// failure returns nil while a target answers.
func (r *reachability) failure(t probeTarget) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch p := r.paths[t]; {
	case p != nil && p.answered && !p.loss.Doubtful():
		return nil
	case p != nil && p.why != nil:
		return p.why
	}
	return errors.New("not probed yet")
}

// alarms returns one alarm for each service address at another node that has long lost self's probes.
func (r *reachability) alarms(st *state.State, self string, now time.Time) (out []api.Alarm) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t, p := range r.paths {
		open := !t.Stream || p.answered // or else it is closed on purpose
		if t.holder != self && open && !p.doubted.IsZero() && now.Sub(p.doubted) >= unreachableAfter && st.IsServiceAddr(t.At.Addr()) {
			text := fmt.Sprintf("service address %s at node %s does not answer the probes of node %s", t.Port, t.holder, self)
			out = append(out, alarm.AddressUnreachable.Alarm(t.At.Addr().String(), t.holder, text))
		}
	}
	slices.SortFunc(out, func(a, b api.Alarm) int { return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(b.Text, a.Text)) })
	return slices.CompactFunc(out, func(a, b api.Alarm) bool { return a.Code == b.Code })
}

// unreachable leaves out what the fault of a link explains: the own one's, or the holder's.
func (mon *Monitor) unreachable(now time.Time) []api.Alarm {
	own, others := mon.cfg.Fitness.Report(), mon.fronts.recent(now)
	return slices.DeleteFunc(mon.reachability.alarms(mon.cfg.Controller.State(), mon.cfg.Node, now), func(a api.Alarm) bool {
		return max(own.Level(fitness.Link), others[a.Node].Report.Level(fitness.Link)) >= fitness.Degraded
	})
}

// probeAddresses starts the probes that are due.
func (mon *Monitor) probeAddresses(ctx context.Context, wg *sync.WaitGroup) {
	r, st, now := &mon.reachability, mon.cfg.Controller.State(), time.Now()
	round := !now.Before(r.round)
	if round {
		r.round = cadence.Next(now.Add(-probeOffset), probeEvery).Add(probeOffset)
	}
	if round || st.Index() != r.index {
		r.index = st.Index()
		if r.aim(mon.targets(st, now)) {
			mon.publishSoon()
		}
	}
	for t, p := range r.due(round, mon.cfg.Node) {
		wg.Go(func() {
			if r.note(p, mon.probe(ctx, t), time.Now()) {
				mon.publishSoon()
			}
		})
	}
}

func (mon *Monitor) targets(st *state.State, now time.Time) (targets []probeTarget) {
	if withoutSIPEntries(st) {
		return nil
	}
	self := mon.cfg.Node
	own := entriesAt(st, self)
	if st.Holder(self) == self {
		own = append(own, mon.cfg.Probes...) // the state may not know this node yet
	}
	for _, port := range udpPorts(own) {
		targets = append(targets, probeTarget{port, self})
	}
	if _, led := mon.cfg.Controller.Leader(); !led { // the holders may be outdated
		return targets
	}
	fronts := mon.fronts.recent(now)
	maps.DeleteFunc(fronts, func(_ string, r frontReport) bool { return now.Sub(r.received) > reportFresh })
	return append(targets, peerTargets(st, mon.cfg.Hub.Picture(), fronts, self)...)
}

// probe asks another node for any answer, which proves the path, and this one for a 200.
func (mon *Monitor) probe(ctx context.Context, t probeTarget) error {
	if t.Stream {
		return mon.knock(ctx, t.At)
	}
	if t.holder != mon.cfg.Node {
		_, err := sipProbe{to: t.At, pause: probeWithin}.send(ctx, mon.cfg.Machine)
		return err
	}
	line, err := sipProbe{from: &net.UDPAddr{IP: t.At.Addr().AsSlice()}, to: t.At, pause: probeWithin}.send(ctx, mon.cfg.Machine)
	switch {
	case errors.Is(err, errNoPath):
		return fmt.Errorf("the service address %s is not up on this node, or its firewall lets no probe leave", t.At.Addr())
	case err == nil && !bytes.HasPrefix(line, []byte("SIP/2.0 200 ")):
		return fmt.Errorf("OPTIONS on the P-CSCF port %s was answered %q", t.At, line)
	}
	return err
}

// knock takes a refusal at a node's own address for an answer, since nothing listens there.
func (mon *Monitor) knock(ctx context.Context, to netip.AddrPort) error {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	switch err := mon.cfg.Machine.Knock(ctx, to); {
	case errors.Is(err, syscall.ECONNREFUSED) && !mon.cfg.Controller.State().IsServiceAddr(to.Addr()):
		return nil
	case errors.Is(err, syscall.ENETUNREACH):
		return errNoPath
	default:
		return err
	}
}
