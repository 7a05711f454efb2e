package agents

import "time"

// Availability is what would happen to a new caller.
type Availability string

// The values of Availability.
const (
	Rings     Availability = "rings"
	Queues    Availability = "queues"
	QueueFull Availability = "full"
	NoAgent   Availability = "nobody"
)

// Availability returns the availability for a caller of a group under "", and if the group has
// direct calls, that for a caller of each member under its URI. It changes nothing.
func (d *Dispatcher) Availability(now time.Time, name string, c Cluster) map[string]Availability {
	g, holds, queued := d.group(name, c), d.Holds(), 0
	for _, p := range d.proxies {
		for _, caller := range p.Callers {
			if caller.Group == name && p.reply[caller.ID].Position > 0 && now.Sub(p.at) <= ReportTimeout {
				queued++
				g.busy = append(g.busy, caller.Busy...)
			}
		}
	}
	expected := func(agent string) Availability {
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
	all := map[string]Availability{"": expected("")}
	if g.Direct {
		for _, uri := range g.Agents {
			all[uri] = expected(uri)
		}
	}
	return all
}
