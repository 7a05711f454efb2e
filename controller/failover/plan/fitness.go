package plan

import (
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// A plan moves nothing to a node that is worse off than the one that has it, unless by force.
// It names the fault of each unfit node that gets something all the same.

// unfit says what is wrong with a node, and what to do about it.
func unfit(node string, f fitness.Finding) *api.Error {
	do := "check the log of node " + node
	if d, ok := alarm.Find(f.Code); ok {
		do, _, _ = strings.Cut(d.Alarm(node, node, f.Text).WhatToDo, "; ") // the rest says what follows without a plan
	}
	return api.Errorf(api.Conflict, "node %s is unfit: %s", node, f.Text).Advise(do)
}

func refuse(unfit *api.Error) error {
	return unfit.Advise(unfit.WhatToDo + ", then try again").OrForce()
}

// checkServer refuses a worker whose node would hand a group over to its present server.
func (m *maker) checkServer(g state.Group, to state.Worker, force bool) error {
	server, _ := m.v.State.Worker(g.Serving)
	report := m.v.Fitness[to.Node]
	if !force && m.v.Workers[server.Node] && report.HandsOver(m.v.Fitness[server.Node]) {
		return refuse(unfit(to.Node, report.Worst()))
	}
	return nil
}

// sheds reports whether a node would give service addresses back to the one that they come from.
func (m *maker) sheds(to, from string) bool {
	report, other := m.v.Fitness[to], m.v.Fitness[from]
	return m.v.Up[from] && (report.ShedsAddresses(other) || report.ShedsTrunks(other) || report.Unreached() && other.Suspected(fitness.Link) == fitness.OK)
}

func (m *maker) unfitHolder(node string) *api.Error {
	return unfit(node, m.v.Fitness[node].Worst(fitness.Link, fitness.Front, fitness.Trunk))
}

// checkHolder is checkServer for service addresses.
func (m *maker) checkHolder(from, to string) error {
	if !m.p.Request.Force && m.sheds(to, from) {
		return refuse(m.unfitHolder(to))
	}
	return nil
}

// faultsToRepair names each node that cannot do its work, which another may be doing.
func (m *maker) faultsToRepair() (faults []string) {
	for n := range m.v.State.Nodes() {
		report := m.v.Fitness[n.Name]
		if f := report.Worst(); f.Level >= fitness.Degraded {
			faults = append(faults, unfit(n.Name, f).Error())
		} else if f := report.Worst(fitness.Trunk); f.Level > fitness.OK {
			faults = append(faults, unfit(n.Name, f).Error())
		}
	}
	return faults
}

// trouble orders the nodes that could hold a service address, as the leader does.
func (m *maker) trouble(node string) fitness.Level {
	return m.v.Fitness[node].Suspected(fitness.Link, fitness.Front)
}

// warnOfUnfit judges by the given parts, or else by all.
func (m *maker) warnOfUnfit(node string, parts ...fitness.Part) {
	if f := m.v.Fitness[node].Worst(parts...); f.Level >= fitness.Degraded {
		m.warn("%v", unfit(node, f))
	}
}
