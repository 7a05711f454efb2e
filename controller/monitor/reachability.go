package monitor

import (
	"context"
	"errors"
	"fmt"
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

const (
	peerProbeInterval = 3 * time.Second
	probedPeers       = 2 // by each node, whatever the size of the cluster
	failureThreshold  = 4 // unanswered probes in a row that make an address unreachable
)

var descUnreachable = prometheus.NewDesc("bellwether_addresses_unreachable",
	"Service addresses at other nodes that do not answer this node's SIP probes.", nil, nil)

// probeTarget is the P-CSCF port of a service address. An address that moves becomes a new
// target, so the probes lost in a failover do not count against its next holder.
type probeTarget struct {
	entry  netip.AddrPort
	holder string
}

// probeTargets returns the addresses held by the probedPeers running nodes that follow
// self by name. Other alarms cover the nodes that are down.
func probeTargets(st *state.State, seen hub.Picture, self string) (targets []probeTarget) {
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
	for n := range st.Nodes() {
		if _, started := seen.Reports[n.Name]; started && !n.Witness() && seen.Nodes[n.Name] && n.Name != self {
			peers = append(peers, n.Name)
		}
	}
	slices.Sort(peers)
	next, _ := slices.BinarySearch(peers, self)
	for i := range min(probedPeers, len(peers)) {
		holder := peers[(next+i)%len(peers)]
		for n := range st.HeldBy(holder) {
			for _, a := range []netip.Addr{n.Service, n.Service6} {
				if a.IsGlobalUnicast() { // no network leads to a loopback address
					targets = append(targets, probeTarget{netip.AddrPortFrom(a, n.P), holder})
				}
			}
		}
	}
	return targets
}

// reachability counts the consecutive unanswered probes of each target.
type reachability struct {
	mu       sync.Mutex
	failures map[probeTarget]int
}

// probe probes all targets at once, and forgets the former targets.
func (r *reachability) probe(targets []probeTarget, send func(netip.AddrPort) error) {
	errs := make([]error, len(targets))
	var wg sync.WaitGroup
	for i, target := range targets {
		wg.Go(func() { errs[i] = send(target.entry) })
	}
	wg.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	failures := map[probeTarget]int{}
	for i, target := range targets {
		// A node without a route or a source address learns nothing about the phones' path.
		if err := errs[i]; err != nil && !errors.Is(err, syscall.ENETUNREACH) &&
			!errors.Is(err, syscall.EADDRNOTAVAIL) && !errors.Is(err, syscall.EAFNOSUPPORT) {
			failures[target] = r.failures[target] + 1
		}
	}
	r.failures = failures
}

// alarms returns one alarm for each address that self cannot reach.
func (r *reachability) alarms(self string) (out []api.Alarm) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t, n := range r.failures {
		if n >= failureThreshold {
			text := fmt.Sprintf("service address %s at node %s does not answer SIP OPTIONS from node %s", t.entry, t.holder, self)
			out = append(out, alarm.AddressUnreachable.Alarm(t.entry.Addr().String(), t.holder, text))
		}
	}
	return out
}

// unreachable leaves out what the fault of a link explains: the own one's, or the holder's.
func (mon *Monitor) unreachable() []api.Alarm {
	own, others := mon.cfg.Fitness.Report(), mon.fronts.recent(time.Now())
	return slices.DeleteFunc(mon.reachability.alarms(mon.cfg.Node), func(a api.Alarm) bool {
		return max(own.Level(fitness.Link), others[a.Node].Report.Level(fitness.Link)) == fitness.Failed
	})
}

// probePeers probes the service addresses of other nodes until ctx ends.
func (mon *Monitor) probePeers(ctx context.Context) {
	for round := 1; ; round++ {
		from := time.Now().Add(-probeOffset)
		select {
		case <-ctx.Done():
			return
		case <-time.After(cadence.Next(from, peerProbeInterval).Sub(from)):
		}
		var targets []probeTarget
		if _, ok := mon.cfg.Controller.Leader(); ok { // else the holders may be outdated
			targets = probeTargets(mon.cfg.Controller.State(), mon.cfg.Hub.Picture(), mon.cfg.Node)
		}
		mon.reachability.probe(targets, func(entry netip.AddrPort) error {
			_, err := sendOptions(ctx, mon.cfg.Machine, nil, entry, round) // even a 503 proves the path
			return err
		})
	}
}
