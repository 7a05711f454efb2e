package webcall

import (
	"context"
	"errors"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/ua"
	"bellwether/media/webcall/agents"
)

const (
	idleReport    = time.Second
	waitingReport = 200 * time.Millisecond // while a caller waits
	minReport     = 5 * time.Millisecond   // between two reports
	queryTimeout  = time.Second
	// presenceTimeout is how long callers wait for the first NOTIFY of an agent.
	presenceTimeout = 2 * time.Second
)

func (g *group) wakeReporter() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// report sends the group's callers and held agents to the dispatcher, and passes the
// assignments on to the calls, until the role stops. The dispatcher is that of the
// served group with the lowest ID.
func (g *group) report() {
	// A process that is restarted serves in the same epoch.
	for seq := uint64(time.Now().UnixNano()); ; seq++ {
		st := g.env.State()
		proxies := served(st)
		g.arbiter.watch(g, st, len(proxies) > 0 && proxies[0].ID == g.env.Group.ID)
		g.endBannedCalls(st)
		r, waiting := g.collect()
		current, _ := st.Group(g.env.Group.ID)
		r.Epoch, r.Seq = current.Epoch, seq
		if len(proxies) > 0 && g.env.Serving() {
			g.exchange(proxies[0].ID, r, waiting)
		}
		interval := idleReport
		if len(waiting) > 0 {
			interval = waitingReport
		}
		if !sleep(g.ctx, minReport) {
			return
		}
		select {
		case <-g.ctx.Done():
		case <-g.wake:
		case <-time.After(interval):
		}
	}
}

func (g *group) collect() (r agents.Report, waiting map[string]*session) {
	r, waiting = agents.Report{Proxy: g.env.Group.ID, Holds: map[string]int{}}, map[string]*session{}
	for _, s := range g.node.allSessions(g) {
		v := s.view()
		for _, agent := range v.Holds {
			r.Holds[agent]++
		}
		if v.Caller != nil {
			r.Callers, waiting[s.id] = append(r.Callers, *v.Caller), s
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	r.Talked, g.talked = g.talked, nil
	return r, waiting
}

// exchange returns when the calls have taken their assignments: the next report must
// show the agents that they got.
func (g *group) exchange(dispatcher state.GroupID, r agents.Report, waiting map[string]*session) {
	ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
	defer cancel()
	assignments, err := role.AskOnce(ctx, g.env.Query.To(dispatcher), ReportQuery, proxyReport{g.readiness(), &r})
	if err != nil {
		g.env.Log.Debug("report to the dispatcher of web calls", "err", err)
		return
	}
	var wg sync.WaitGroup
	for id, a := range assignments {
		if s := waiting[id]; s != nil {
			wg.Go(func() { s.do(func() { s.call.Assign(a) }) })
		}
	}
	wg.Wait()
}

// arbiter is the dispatcher of a group, with its presence subscriptions. It is in use
// only while the group has the lowest ID.
type arbiter struct {
	mu         sync.Mutex
	active     bool
	dispatcher agents.Dispatcher
	readiness  map[state.GroupID]readiness
	watched    map[string]*watched // by the agent's URI
	groupsOf   *state.State        // the state that watched follows
	account    *account            // by which they are watched
}

// watched is the subscription to one agent.
type watched struct {
	since    time.Time
	presence agents.Presence
	cancel   context.CancelFunc
}

// watch subscribes to the agents of the groups that go by presence, or to none.
func (a *arbiter) watch(g *group, st *state.State, active bool) {
	sockets := g.node.sockets.Load()
	a.mu.Lock()
	defer a.mu.Unlock()
	if sockets == nil || active == a.active && st == a.groupsOf && sockets.account.Load() == a.account {
		a.active = active
		return
	}
	before, sameAccount := a.watched, sockets.account.Load() == a.account
	a.active, a.groupsOf, a.account = active, st, sockets.account.Load()
	a.watched = map[string]*watched{}
	for _, group := range st.AgentGroups() {
		for _, uri := range group.Agents {
			if !active || !group.Presence || a.watched[uri] != nil || g.node.cfg().isOwnNumber(st, uri) {
				continue
			}
			if before[uri] != nil && sameAccount {
				a.watched[uri] = before[uri]
				delete(before, uri)
			} else {
				a.watched[uri] = a.subscribe(g, sockets.ua, uri)
			}
		}
	}
	for _, w := range before {
		w.cancel()
	}
}

func (a *arbiter) subscribe(g *group, agent *ua.UA, uri string) *watched {
	ctx, cancel := context.WithCancel(g.ctx)
	w := &watched{since: time.Now(), presence: agents.Pending, cancel: cancel}
	go agent.Subscribe(ctx, ua.Subscription{URI: uri, Event: "presence", Accept: "application/pidf+xml", Notify: func(body []byte, err error) {
		presence := agents.Unknown
		if err == nil {
			presence = agents.ParsePresence(body)
		}
		a.mu.Lock()
		before := w.presence
		w.presence = presence
		a.mu.Unlock()
		if err != nil && before != agents.Unknown {
			g.env.Log.Warn("an agent's presence is unknown; treating the agent as available", "agent", uri, "err", err)
		}
		g.wakeReporter()
	}})
	return w
}

// presence is called with a.mu held.
func (a *arbiter) presence(uri string) agents.Presence {
	w := a.watched[uri]
	if w == nil || w.presence == agents.Pending && time.Since(w.since) > presenceTimeout {
		return agents.Unknown
	}
	return w.presence
}

// dispatching returns what the dispatcher decides by, if the group has the dispatcher.
func (g *group) dispatching(st *state.State) (agents.Cluster, error) {
	a := &g.arbiter
	c := agents.Cluster{Group: dialPlanOf(st).AgentGroup, Presence: a.presence}
	c.Absent = func(agent string) bool { return g.node.cfg().ringsNobody(st, agent) }
	for _, proxy := range served(st) {
		c.Proxies = append(c.Proxies, proxy.ID)
	}
	if len(c.Proxies) == 0 || c.Proxies[0] != g.env.Group.ID {
		return c, errors.New("another group has the dispatcher")
	}
	a.watch(g, st, true)
	return c, nil
}

// dispatch answers the report of a group.
func (g *group) dispatch(r agents.Report, ready readiness) (map[string]agents.Assignment, error) {
	c, err := g.dispatching(g.env.State())
	if err != nil {
		return nil, err
	}
	a := &g.arbiter
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.readiness == nil {
		a.readiness = map[state.GroupID]readiness{}
	}
	a.readiness[r.Proxy] = ready
	return a.dispatcher.Report(time.Now(), r, c)
}
