package webcall

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/webcall/agents"
)

const (
	availabilityMaxAge = 250 * time.Millisecond // after which a page view asks the dispatcher again
	availabilityWait   = 200 * time.Millisecond // for its reply
	availabilityIdle   = 3 * time.Second        // between two queries without page views
	availabilityKept   = 10 * time.Second       // while the dispatcher does not answer
)

// readiness is what a proxy can do for a new visitor. It goes with each report to the
// dispatcher.
type readiness struct {
	Outage   string `json:"outage,omitempty"` // why no call would reach the SIP system
	Messages bool   `json:"messages,omitempty"`
}

func (g *group) readiness() readiness {
	r := readiness{Messages: g.takesMessages() == nil}
	if sockets := g.node.sockets.Load(); sockets != nil {
		r.Outage = g.node.outage(g.env.State(), sockets)
	}
	return r
}

// availability is what the dispatcher expects for new visitors. The zero value knows nothing.
type availability struct {
	readiness                                           // of the best proxy
	Groups    map[string]map[string]agents.Availability `json:"groups"`
}

// availability fails unless the group has the dispatcher.
func (g *group) availability() (availability, error) {
	st, a := g.env.State(), &g.arbiter
	c, err := g.dispatching(st)
	if err != nil {
		return availability{}, err
	}
	groups := st.AgentGroups()
	a.mu.Lock()
	defer a.mu.Unlock()
	av := availability{readiness: bestOf(st, a.readiness), Groups: map[string]map[string]agents.Availability{}}
	for _, group := range groups {
		av.Groups[group.Name] = a.dispatcher.Availability(time.Now(), group.Name, c)
	}
	return av, nil
}

// bestOf has an outage only if every proxy that takes calls has reported one.
func bestOf(st *state.State, reported map[state.GroupID]readiness) readiness {
	best := readiness{Outage: errNoProxy.reason}
	for _, id := range slices.Sorted(maps.Values(open(st))) {
		if best.Messages = best.Messages || reported[id].Messages; best.Outage != "" {
			best.Outage = reported[id].Outage
		}
	}
	return best
}

// of decides what visitors see of a group, or of one agent of it. The result has
// no Availability if that is not known.
func (av availability) of(g target, agent string) api.GroupAvailability {
	a := api.GroupAvailability{Name: g.Name}
	switch expected := av.Groups[g.Name][agent]; {
	case g.closed:
		a.Availability, a.Opens = api.GroupClosed, g.opens
	case av.Outage != "":
		a.Availability, a.Reason = api.GroupAway, av.Outage
	case expected == agents.NoAgent:
		a.Availability, a.Reason = api.GroupAway, "no agent is present"
	case expected == agents.QueueFull:
		a.Availability, a.Reason = api.GroupAway, "all agents are busy, and the queue is full"
	case expected == agents.Queues:
		a.Availability = api.GroupBusy
	case expected == agents.Rings:
		a.Availability = api.GroupAvailable
	}
	return a
}

// groupAvailabilities lists the agent groups, if the group has the dispatcher.
func (g *group) groupAvailabilities() (all []api.GroupAvailability) {
	if av, err := g.availability(); err == nil {
		st := g.env.State()
		for _, group := range st.AgentGroups() {
			all = append(all, av.of(g.node.cfg().targetOf(st, group, time.Now()), ""))
		}
	}
	return all
}

// availabilityCache has the dispatcher's last availability, for the page views of one port.
type availabilityCache struct {
	refresher refresher

	mu     sync.Mutex
	last   availability
	at     time.Time
	failed bool // the last query
}

// availability returns the last availability, and whether the dispatcher has just confirmed it.
func (s site) availability() (av availability, current bool) {
	c := s.cache
	ended := c.refresher.await(availabilityMaxAge, availabilityWait, s.refreshAvailability)
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > availabilityKept {
		return availability{}, false
	}
	return c.last, ended && !c.failed
}

func (s site) refreshAvailability() {
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	var av availability
	var err error
	if proxies := served(s.state()); len(proxies) > 0 {
		av, err = role.AskOnce(ctx, s.query.To(proxies[0].ID), AvailabilityQuery, true)
	} else {
		av.Outage = errNoProxy.reason
	}
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed = err != nil; err == nil {
		c.last, c.at = av, time.Now()
	}
}

// keepAvailability sees to it that there is an availability for the first visitor of a failover.
func (s site) keepAvailability(ctx context.Context) {
	for sleep(ctx, availabilityIdle) {
		s.availability()
	}
}
