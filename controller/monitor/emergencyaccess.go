package monitor

import (
	"slices"
	"sync"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// accessCache has a cluster's way to the emergency services in the latest state.
type accessCache struct {
	mu     sync.Mutex
	st     *state.State
	access dialplan.Access
}

func (c *accessCache) of(st *state.State) dialplan.Access {
	c.mu.Lock()
	defer c.mu.Unlock()
	if st != c.st {
		domain, _ := st.Setting(state.DomainSetting)
		c.st, c.access = st, dialplan.Network{Domain: domain}.Routes(st)
	}
	return c.access
}

// AccessAlarms names each site whose phones cannot reach the emergency services. others are the
// conditions that say which trunks are down; sites is zero for a cluster.
func AccessAlarms(access dialplan.Access, sites dialplan.Sites, others []api.Alarm) (out []api.Alarm) {
	for _, p := range access.Of(dialplan.NoRoute) {
		a := alarm.NoEmergencyRoute.Alarm(p.PN, p.PN, p.Text)
		exempt := dialplan.AllSites
		if p.PN != "" {
			exempt = p.PN
		}
		a.WhatToDo = p.Remedy + "; if this is meant, add " + exempt + " to the setting " + dialplan.NoEmergencySetting
		out = append(out, a)
	}
	down := func(trunk string) bool {
		pn := sites.Trunks[trunk].PN
		left := !slices.ContainsFunc(access.Sites, func(s dialplan.SiteAccess) bool { return s.PN == pn })
		return left || slices.ContainsFunc(others, func(a api.Alarm) bool {
			return a.Code == alarm.TrunkDown.Code+":"+trunk || a.Code == alarm.NodeDown.Code+":"+pn
		})
	}
	for _, p := range access.Stranded(down) {
		out = append(out, alarm.EmergencyTrunksDown.Alarm(p.PN, p.PN, p.Text))
	}
	return out
}
