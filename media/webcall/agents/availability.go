package agents

import "time"

// Prospect is what would happen to a new caller.
type Prospect string

// The values of Prospect.
const (
	Rings     Prospect = "rings"
	Queues    Prospect = "queues"
	QueueFull Prospect = "full"
	NoAgent   Prospect = "nobody"
)

// Prospects returns the prospect of a caller of a group under "", and if the group has
// direct calls, that of a caller of each member under its URI. It changes nothing.
func (d *Dispatcher) Prospects(now time.Time, name string, c Cluster) map[string]Prospect {
	g, holds, queued := d.group(name, c), d.Holds(), 0
	for _, p := range d.proxies {
		for _, caller := range p.Callers {
			if caller.Group == name && p.reply[caller.ID].Position > 0 && now.Sub(p.at) <= ReportTimeout {
				queued++
				g.busy = append(g.busy, caller.Busy...)
			}
		}
	}
	prospect := func(agent string) Prospect {
		switch free, busy, pending := g.candidates(now, Caller{Group: name, Agent: agent, Since: now}, holds); {
		case len(free) > 0 || pending:
			return Rings
		case busy == 0:
			return NoAgent
		case queued >= g.MaxQueue:
			return QueueFull
		}
		return Queues
	}
	all := map[string]Prospect{"": prospect("")}
	if g.Direct {
		for _, uri := range g.Agents {
			all[uri] = prospect(uri)
		}
	}
	return all
}
