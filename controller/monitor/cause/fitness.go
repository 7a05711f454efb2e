package cause

import (
	"cmp"

	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// unfit returns the alarm of what makes a node degraded or failed, in the given parts or else in any.
func (c correlation) unfit(node string, parts ...fitness.Part) (r root) {
	if len(parts) == 0 {
		parts = fitness.Parts
	}
	for _, part := range parts {
		if f := c.Nodes[node].Fitness.Worst(part); f.Level >= fitness.Degraded && f.Code != "" {
			r = cmp.Or(r, c.find(f.Code, node))
		}
	}
	return r
}

func (c correlation) anyUnfit(part fitness.Part) (r root) {
	for n := range c.State.Nodes() {
		r = cmp.Or(r, c.unfit(n.Name, part))
	}
	return r
}

func (c correlation) fitAgain(node string) root { return recovering(node, "fit", c.Nodes[node].Unfit) }

// crashOf is the recent crash of a node's process. It is only a warning, so its consequences page.
func (c correlation) crashOf(process fitness.Part, node string) root {
	r := c.find(alarm.ChildCrashed.Code+":"+string(process), node)
	crashed := c.Nodes[node].Crashed // zero if only another node was told
	if r.key == "" || !crashed.IsZero() && !c.recent(crashed, Recovery) {
		return root{}
	}
	r.minor = true
	return r
}

// hung is the alarm of a node's process that does not respond, and has not crashed.
func (c correlation) hung(node string) (r root) {
	for _, process := range []fitness.Part{fitness.Worker, fitness.Front} {
		if code := c.Nodes[node].Fitness.Worst(process).Code; code != "" && c.crashOf(process, node).key == "" && c.down(node).key == "" {
			r = cmp.Or(r, c.find(code, node))
		}
	}
	return r
}

// processOf is the crash of a node's process, or else a hang at that node.
func (c correlation) processOf(process fitness.Part, node string) root {
	return cmp.Or(c.crashOf(process, node), c.hung(node))
}

// frontOut is what keeps a node's front from sending and receiving now. A crash explains that only
// until the next probes.
func (c correlation) frontOut(node string) root {
	if crashed := c.Nodes[node].Crashed; !crashed.IsZero() && !c.recent(crashed, 3*Settle) {
		return c.hung(node)
	}
	return c.processOf(fitness.Front, node)
}

// standbyProcess is what keeps the standby of a worker's group from taking over. It hides no loss of service.
func (c correlation) standbyProcess(w state.Worker) root {
	g, _ := c.State.Group(w.Group)
	standby, _ := c.State.Worker(g.Standby())
	if standby.Node == "" {
		return root{}
	}
	r := c.processOf(fitness.Worker, standby.Node)
	r.minor = r.key != ""
	return r
}
