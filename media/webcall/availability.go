package webcall

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/webcall/agents"
)

const (
	forecastMaxAge = 250 * time.Millisecond // after which a page view asks the dispatcher again
	forecastWait   = 200 * time.Millisecond // for its reply
	forecastIdle   = 3 * time.Second        // between two queries without page views
	forecastKept   = 10 * time.Second       // while the dispatcher does not answer
)

// readiness is what a proxy can do for a new visitor. It goes with each report to the
// dispatcher; an older proxy sends the zero value.
type readiness struct {
	Outage   string `json:"outage,omitempty"` // why no call would reach the SIP system
	Messages bool   `json:"messages,omitempty"`
}

func (g *group) readiness() readiness {
	r := readiness{Messages: g.takesMessages() == nil}
	if sockets := g.node.sockets.Load(); sockets != nil {
		r.Outage = sockets.probe.outage()
	}
	return r
}

// forecast is what the dispatcher expects for new visitors. The zero value knows nothing.
type forecast struct {
	readiness                                       // of the best proxy
	Groups    map[string]map[string]agents.Prospect `json:"groups"`
}

// forecast fails unless the group has the dispatcher.
func (g *group) forecast() (forecast, error) {
	st, a := g.env.State(), &g.arbiter
	c, err := g.dispatching(st)
	if err != nil {
		return forecast{}, err
	}
	groups := st.AgentGroups()
	a.mu.Lock()
	defer a.mu.Unlock()
	f := forecast{readiness: bestOf(st, a.readiness), Groups: map[string]map[string]agents.Prospect{}}
	for _, group := range groups {
		f.Groups[group.Name] = a.dispatcher.Prospects(time.Now(), group.Name, c)
	}
	return f, nil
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

// availability decides what visitors see of a group, or of one agent of it. The result has
// no Availability if that is not known.
func (f forecast) availability(g state.AgentGroup, agent string, now time.Time) api.GroupAvailability {
	a := api.GroupAvailability{Name: g.Name}
	opens, closed := closedUntil(g, now)
	switch prospect := f.Groups[g.Name][agent]; {
	case closed:
		a.Availability, a.Opens = api.GroupClosed, opens
	case f.Outage != "":
		a.Availability, a.Reason = api.GroupAway, f.Outage
	case prospect == agents.NoAgent:
		a.Availability, a.Reason = api.GroupAway, "no agent is present"
	case prospect == agents.QueueFull:
		a.Availability, a.Reason = api.GroupAway, "all agents are busy, and the queue is full"
	case prospect == agents.Queues:
		a.Availability = api.GroupBusy
	case prospect == agents.Rings:
		a.Availability = api.GroupAvailable
	}
	return a
}

// availabilities lists the agent groups, if the group has the dispatcher.
func (g *group) availabilities() (all []api.GroupAvailability) {
	if f, err := g.forecast(); err == nil {
		for _, group := range g.env.State().AgentGroups() {
			all = append(all, f.availability(group, "", time.Now()))
		}
	}
	return all
}

// forecastCache has the dispatcher's last forecast, for the page views of one port.
type forecastCache struct {
	refresher refresher

	mu     sync.Mutex
	last   forecast
	at     time.Time
	failed bool // the last query
}

// forecast returns the last forecast, and whether the dispatcher has just confirmed it.
func (s site) forecast() (f forecast, current bool) {
	c := s.forecasts
	ended := c.refresher.await(forecastMaxAge, forecastWait, s.refreshForecast)
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > forecastKept {
		return forecast{}, false
	}
	return c.last, ended && !c.failed
}

func (s site) refreshForecast() {
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	var f forecast
	var err error
	if proxies := served(s.state()); len(proxies) > 0 {
		err = ask(ctx, s.query, proxies[0].ID, query{Forecast: true}, &f)
	} else {
		f.Outage = errNoProxy.reason
	}
	c := s.forecasts
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed = err != nil; err == nil {
		c.last, c.at = f, time.Now()
	}
}

// keepForecast sees to it that there is a forecast for the first visitor of a failover.
func (s site) keepForecast(ctx context.Context) {
	for sleep(ctx, forecastIdle) {
		s.forecast()
	}
}
