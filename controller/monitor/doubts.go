package monitor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
)

// provenWithin is how long the probes need for an address that has just moved, or a trunk that is new.
const provenWithin = 3 * time.Second

// Doubts returns each service address and trunk of the cluster that its probes do not show to
// work. Nothing may say that all is well while there is one.
func (mon *Monitor) Doubts(now time.Time) []api.Doubt {
	st := mon.cfg.Controller.State()
	if withoutSIPEntries(st) {
		return nil
	}
	faults := map[string]fitness.Report{mon.cfg.Node: mon.cfg.Fitness.Report()}
	for node, r := range mon.fronts.recent(now) {
		faults[node] = r.Report
	}
	return append(addressDoubts(st, mon.allProbes(now), faults), trunkDoubts(st, mon.trunks.get(now), faults)...)
}

// FreshDoubts is Doubts after a new probe of each trunk. It waits for the probes that are under way.
// It also returns the servers whose service no other server confirms.
func (mon *Monitor) FreshDoubts(ctx context.Context) (doubts []api.Doubt, unconfirmed []string) {
	mon.probeTrunks(ctx, trunkstatus.All, trunkstatus.SlowAnswer)
	ctx, cancel := context.WithTimeout(ctx, provenWithin)
	defer cancel()
	for {
		probes := mon.allProbes(time.Now())
		doubts, unconfirmed = mon.Doubts(time.Now()), unconfirmedHolders(mon.cfg.Controller.State(), probes)
		mayConfirm := len(unconfirmed) > 0 && len(doubts) == 0 && len(probes) > 1
		open := mayConfirm || slices.ContainsFunc(doubts, func(d api.Doubt) bool { return d.Open })
		if !open || !cadence.Sleep(ctx, carrierEvery) {
			return doubts, unconfirmed
		}
		_, _ = mon.queryTrunks(ctx, role.AskOnce, trunkstatus.Query{}) // or else the last report stands
	}
}

// unconfirmedHolders returns the nodes, of a cluster with several servers, that hold service
// addresses and steadily answer no other node at any of them.
func unconfirmedHolders(st *state.State, probes map[string][]fitness.Probe) (holders []string) {
	servers := slices.DeleteFunc(slices.Collect(st.Nodes()), func(n state.Node) bool { return !n.Fronts() })
	if len(servers) < 2 || withoutSIPEntries(st) {
		return nil
	}
	confirmed := map[string]bool{}
	for prober, all := range probes {
		for _, p := range all {
			serves := !p.Port.Stream && slices.Contains(entriesAt(st, p.Node), p.Port.At)
			confirmed[p.Node] = confirmed[p.Node] || p.Node != prober && serves && p.Steady
		}
	}
	for _, n := range servers {
		if !confirmed[n.Name] && slices.ContainsFunc(entriesAt(st, n.Name), onANetwork) {
			holders = append(holders, n.Name)
		}
	}
	return holders
}

// explained puts a node's own finding in the place of what a probe has seen.
func explained(d api.Doubt, node string, f fitness.Finding) api.Doubt {
	if known, ok := alarm.Find(f.Code); ok {
		return api.Doubt{Text: f.Text, WhatToDo: known.Alarm(node, node, "").WhatToDo}
	}
	return d
}

func addressDoubts(st *state.State, probes map[string][]fitness.Probe, faults map[string]fitness.Report) (doubts []api.Doubt) {
	for n := range st.Nodes() {
		for _, entry := range entriesAt(st, n.Name) {
			loss := lossAt(probes, n.Name, entry)
			link := faults[n.Name].Worst(fitness.Link)
			d := api.Doubt{WhatToDo: alarm.AddressUnreachable.Alarm(entry.Addr().String(), n.Name, "").WhatToDo}
			switch {
			case loss.Doubtful(), link.Level >= fitness.Degraded:
				d.Text = fmt.Sprintf("service address %s at node %s does not answer SIP probes", entry, n.Name)
			case lostStream(probes, n.Name, entry.Addr()):
				d.Text = fmt.Sprintf("service address %s at node %s no longer takes connections at all its ports", entry.Addr(), n.Name)
			case loss == fitness.Unprobed:
				d.Text, d.Open = fmt.Sprintf("service address %s at node %s has not answered a SIP probe yet", entry, n.Name), true
			default:
				continue
			}
			doubts = append(doubts, explained(d, n.Name, link))
		}
	}
	return slices.Compact(doubts)
}

// lostStream reports whether a TCP port of a service address has answered, and now answers no prober.
func lostStream(probes map[string][]fitness.Probe, holder string, address netip.Addr) bool {
	lost, fine := map[fitness.Port]bool{}, map[fitness.Port]bool{}
	for _, all := range probes {
		for _, p := range all {
			if p.Node == holder && p.Port.Stream && p.Port.At.Addr() == address && p.Ever {
				lost[p.Port], fine[p.Port] = true, fine[p.Port] || !p.Loss.Doubtful()
			}
		}
	}
	maps.DeleteFunc(lost, func(port fitness.Port, _ bool) bool { return fine[port] })
	return len(lost) > 0
}

// lossAt is the worse of a port's losses from inside its node and from outside, where the best prober counts.
func lossAt(probes map[string][]fitness.Probe, holder string, entry netip.AddrPort) fitness.Loss {
	var inside, outside []fitness.Loss
	for prober, all := range probes {
		for _, p := range all {
			switch {
			case p.Node != holder || p.Port != (fitness.Port{At: entry}) || p.Loss == fitness.Unprobed:
			case prober == holder:
				inside = append(inside, p.Loss)
			default:
				outside = append(outside, p.Loss)
			}
		}
	}
	if len(outside) > 0 {
		inside = append(inside, slices.Min(outside))
	}
	if own, reports := probes[holder]; len(inside) == 0 && (!reports || len(own) > 0) {
		return fitness.Unprobed
	}
	return slices.Max(append(inside, 0)) // a node of the release before reports no probes
}

func trunkDoubts(st *state.State, report trunkstatus.Report, faults map[string]fitness.Report) (doubts []api.Doubt) {
	for n := range st.Nodes() {
		holder := st.Holder(n.Name)
		if f := faults[holder].Worst(fitness.Trunk); n.Fronts() && st.CarriesTrunks(n.Name) && f.Level > fitness.OK {
			doubts = append(doubts, explained(api.Doubt{}, holder, f))
		}
	}
	for _, trunk := range st.Trunks() {
		t := trunkstatus.Trunk{Name: trunk.Name}
		if i := slices.IndexFunc(report.Trunks, func(t trunkstatus.Trunk) bool { return t.Name == trunk.Name }); i >= 0 {
			t = report.Trunks[i]
		}
		doubts = append(doubts, TrunkDoubts(t)...)
	}
	return slices.Compact(doubts)
}

// TrunkDoubts returns those of the trunks of a cluster or a PN.
func TrunkDoubts(trunks ...trunkstatus.Trunk) (doubts []api.Doubt) {
	for _, t := range trunks {
		d := api.Doubt{WhatToDo: alarm.TrunkDown.Alarm(t.Name, "", "").WhatToDo}
		switch {
		case t.State == trunkstatus.Down, t.Silent:
			d.Text = fmt.Sprintf("trunk %s is down: %s", t.Name, cmp.Or(t.Cause, t.Remote.String()+" does not answer"))
		case t.State != trunkstatus.Up:
			d.Text, d.Open = fmt.Sprintf("trunk %s has not answered a probe yet", t.Name), true
		default:
			continue
		}
		doubts = append(doubts, d)
	}
	return doubts
}
