package checkup

import (
	"net/netip"
	"slices"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
)

// withFitness adds what a running node has found out about itself. Of one that does not run,
// the carrier can be seen.
func withFitness(all []Finding, cfg *config.Config, s api.Status) []Finding {
	if i := slices.IndexFunc(s.Nodes, func(n api.Node) bool { return n.Name == cfg.Node.Name }); i >= 0 && s.Nodes[i].Fitness != nil {
		return withFaults(all, cfg.Node.Name, s.Nodes[i].Fitness.Faults)
	}
	for _, a := range []netip.Addr{cfg.SIP.Address, cfg.SIP.Address6} {
		place, err := hostaddr.Find(a, cfg.SIP.Interface)
		if !a.IsValid() || err != nil || place.Interface == 0 {
			continue
		}
		if name, up := hostaddr.Carrier(place.Interface); !up {
			f := fitness.NoCarrier(cfg.Node.Name, name)
			return withFaults(all, cfg.Node.Name, []api.Fault{{Part: string(f.Part), Level: f.Level.String(), Alarm: f.Code, Text: f.Text}})
		}
	}
	return all
}

// withFaults has each fault take the place of the finding about its part, unless that is worse.
func withFaults(all []Finding, node string, faults []api.Fault) []Finding {
	for _, fault := range faults {
		f := Finding{fault.Part, Failed, fault.Text, "see 'journalctl -u bellwether'"}
		if fault.Level == fitness.Warning.String() && fault.Part != string(fitness.Trunk) {
			f.Result = Warning
		}
		if d, ok := alarm.Find(fault.Alarm); ok {
			f.Do = d.Alarm(node, node, fault.Text).WhatToDo
		}
		switch i := slices.IndexFunc(all, func(o Finding) bool { return o.What == f.What }); {
		case i < 0:
			all = append(all, f)
		case all[i].Result != Failed || f.Result == Failed:
			all[i] = f
		}
	}
	return all
}
