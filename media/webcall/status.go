package webcall

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/api"
	"bellwether/cscf/role"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/call"
)

// errMoving keeps a part of a group's calls from being taken for all of them.
var errMoving = role.ErrMoving

func (g *group) wholeStatus(brief bool) (api.WebCallStatus, error) {
	if !g.restored.Load() {
		return api.WebCallStatus{}, errMoving
	}
	return g.ifServed(g.status(brief))
}

func (g *group) ifServed(status api.WebCallStatus) (api.WebCallStatus, error) {
	if g.ctx.Err() != nil {
		return status, errMoving
	}
	return status, nil
}

// end hangs up the calls with a Call-ID. It returns them as they were, once the standby
// would not continue them.
func (g *group) end(_ context.Context, callID string) (api.WebCallStatus, error) {
	// Each attempt has its own Call-ID, and the call may ring the next agent by now.
	named := func(id string) bool { return call.IDOf(callID) == call.IDOf(id) || callID == api.AllWebCalls }
	status, err := g.wholeStatus(false)
	if err != nil {
		return status, err
	}
	status.Calls, status.Agents = slices.DeleteFunc(status.Calls, func(c api.WebCall) bool { return !named(c.CallID) }), nil
	var ends errgroup.Group
	for _, s := range g.node.allSessions(g) {
		if named(s.view().CallID) {
			ends.Go(s.terminate)
		}
	}
	if err := ends.Wait(); err != nil {
		return status, err
	}
	return g.ifServed(status)
}

func (g *group) status(brief bool) api.WebCallStatus {
	current, _ := g.env.State().Group(g.env.Group.ID)
	p := api.WebProxy{
		Worker: current.Home, Serving: current.Serving, Node: g.node.cfg().Node,
		Redirected: g.redirected.Load(), Started: g.started.Load(), Answered: g.answered.Load(),
		Refused: g.refused.Load(), Resumed: g.resumed.Load(),
	}
	if sockets := g.node.sockets.Load(); sockets != nil && uriOf(g.env.State(), current.Serving, false) != "" {
		p.URL, p.Registration = g.node.cfg().endpoint().Page, sockets.registration.Load().(string)
		p.Outage = g.node.outage(g.env.State(), sockets)
	}
	p.Webhook, p.Mail, p.RefusedOrigin = g.webhook.Status(), g.mail.Status(), g.refusedOrigin()
	if err := g.takesMessages(); err != nil {
		p.NoMessages, p.MessagesOff = err.Error(), g.env.Charge == nil
	}
	var status api.WebCallStatus
	heard := 0.0
	for _, s := range g.node.allSessions(g) {
		v, media := s.view(), s.bridge()
		if media == nil || v.ID == "" {
			continue
		}
		c := audioOf(media.Quality())
		c.CallID, c.Worker, c.Group, c.From, c.Subject = v.CallID, current.Serving, v.Group, v.From, v.Subject
		c.State, c.Detached, c.Position, c.Started, c.Address = string(v.State), v.Detached, v.Position, v.Since, addressOf(v.Address)
		if c.Agent = v.Peer; v.Peer == "" && len(v.Holds) > 0 {
			c.Agent = v.Holds[len(v.Holds)-1]
		}
		if p.Connections++; v.State == call.Queued {
			p.Queued++
		}
		if c.NoSoundFrom != "" {
			p.NoSound++
		} else if c.MOS > 0 {
			heard++
			p.LossPercent, p.JitterMS, p.MOS = p.LossPercent+c.LossPercent, p.JitterMS+c.JitterMS, p.MOS+c.MOS
		}
		status.Calls = append(status.Calls, c)
	}
	if heard > 0 {
		p.LossPercent, p.JitterMS, p.MOS = round(p.LossPercent/heard), round(p.JitterMS/heard), round(p.MOS/heard)
	}
	if brief {
		return api.WebCallStatus{Proxies: []api.WebProxy{p}}
	}
	slices.SortFunc(status.Calls, func(a, b api.WebCall) int { return a.Started.Compare(b.Started) })
	status.Proxies, status.Calls, status.Agents = []api.WebProxy{p}, status.Calls[:min(len(status.Calls), api.MaxWebCalls)], g.agents()
	status.Groups = g.groupAvailabilities()
	return status
}

// agents lists the agents, if the group has the dispatcher.
func (g *group) agents() []api.Agent {
	a := &g.arbiter
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.active {
		return nil
	}
	var all []api.Agent
	holds, index := a.dispatcher.Holds(), map[string]int{}
	for _, group := range g.env.State().AgentGroups() {
		for _, uri := range group.Agents {
			key := agents.Key(uri)
			if _, ok := index[key]; !ok {
				index[key] = len(all)
				all = append(all, api.Agent{URI: uri, Calls: holds[key]})
			}
			agent := &all[index[key]]
			if agent.Groups = append(agent.Groups, group.Name); group.Presence {
				agent.Presence = string(a.presence(uri))
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(holds)) {
		if _, listed := index[key]; !listed { // the target of a transfer, or of a group that was removed
			all = append(all, api.Agent{URI: key, Groups: []string{}, Calls: holds[key]})
		}
	}
	return all
}
