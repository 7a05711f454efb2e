package webcall

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/api"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/webhook"
)

// query is what a group's role is asked, as JSON.
type query struct {
	Leave        *admittedMessage `json:"leave,omitempty"`        // for a messageReply
	Availability bool             `json:"availability,omitempty"` // for an availability
	Readiness    readiness        `json:"readiness,omitzero"`     // with Report

	Status  bool           `json:"status,omitempty"`   // for an api.WebCallStatus
	Brief   bool           `json:"brief,omitempty"`    // without calls and agents
	End     string         `json:"end,omitempty"`      // a Call-ID or api.AllWebCalls; for an api.WebCallStatus of the ended calls
	Load    bool           `json:"load,omitempty"`     // for the number of the node's calls
	Report  *agents.Report `json:"report,omitempty"`   // for the assignments
	CallsOf string         `json:"calls_of,omitempty"` // for the number of an agent's calls in the cluster

	Sender   *sender       `json:"sender,omitempty"` // for the recipients of a MESSAGE
	Chat     *chat         `json:"chat,omitempty"`   // for the response to it
	Bounce   *bounce       `json:"bounce,omitempty"`
	Entry    *agents.Entry `json:"entry,omitempty"`
	Register bool          `json:"register,omitempty"` // again, now

	Check  *api.WebCheckQuery `json:"check,omitempty"`
	Events []webhook.Record   `json:"events,omitempty"` // of a drained proxy, to be delivered here
}

// Respond is role.Responder.Respond.
func (g *group) Respond(b []byte) ([]byte, error) {
	var q query
	if err := json.Unmarshal(b, &q); err != nil {
		return nil, fmt.Errorf("read the query: %w", err)
	}
	switch {
	case (q.Status || q.End != "") && !g.restored.Load():
		return nil, errMoving
	case q.Status:
		return g.ifServed(g.status(q.Brief))
	case q.Check != nil:
		return g.check(*q.Check)
	case q.Events != nil:
		return []byte("{}"), g.adoptEvents(q.Events)
	case q.End != "":
		return g.end(q.End)
	case q.Leave != nil:
		return json.Marshal(g.storeMessage(*q.Leave))
	case q.Load && g.node.sockets.Load() == nil:
		return nil, errors.New("the proxy's ports are not open")
	case q.Load && g.readiness().Outage != "":
		return nil, errors.New("the proxy's calls do not reach the SIP server")
	case q.Availability:
		av, err := g.availability()
		if err != nil {
			return nil, err
		}
		return json.Marshal(av)
	case q.Load:
		return json.Marshal(g.node.limits.connections())
	case q.CallsOf != "":
		g.arbiter.mu.Lock()
		defer g.arbiter.mu.Unlock()
		return json.Marshal(g.arbiter.dispatcher.Holds()[agents.Key(q.CallsOf)])
	case q.Sender != nil:
		return g.recipients(*q.Sender)
	case q.Chat != nil:
		return g.receiveChat(*q.Chat)
	case q.Entry != nil:
		g.learn(*q.Entry)
		return json.Marshal(true)
	case q.Bounce != nil:
		return json.Marshal(g.node.sendBounce(g.ctx, *q.Bounce))
	case q.Register:
		if sockets := g.node.sockets.Load(); sockets != nil {
			sockets.ua.Reregister()
		}
		return json.Marshal(true)
	case q.Report != nil:
		assignments, err := g.dispatch(*q.Report, q.Readiness)
		if err != nil {
			return nil, err
		}
		return json.Marshal(assignments)
	}
	return nil, errors.New("the query is unknown")
}

// errMoving keeps a part of a group's calls from being taken for all of them.
var errMoving = errors.New("the proxy's calls are being moved")

func (g *group) ifServed(status api.WebCallStatus) ([]byte, error) {
	if g.ctx.Err() != nil {
		return nil, errMoving
	}
	return json.Marshal(status)
}

// end hangs up the calls with a Call-ID. It returns them as they were, once the standby
// would not continue them.
func (g *group) end(callID string) ([]byte, error) {
	// Each attempt has its own Call-ID, and the call may ring the next agent by now.
	named := func(id string) bool { return call.IDOf(callID) == call.IDOf(id) || callID == api.AllWebCalls }
	status := g.status(false)
	status.Calls, status.Agents = slices.DeleteFunc(status.Calls, func(c api.WebCall) bool { return !named(c.CallID) }), nil
	var ends errgroup.Group
	for _, s := range g.node.allSessions(g) {
		if named(s.view().CallID) {
			ends.Go(s.terminate)
		}
	}
	if err := ends.Wait(); err != nil {
		return nil, err
	}
	return g.ifServed(status)
}

func (g *group) status(brief bool) api.WebCallStatus {
	current, _ := g.env.State().Group(g.env.Group.ID)
	p := api.WebProxy{
		Worker: current.Home, Serving: current.Serving, Node: g.node.cfg.Node,
		Redirected: g.redirected.Load(), Started: g.started.Load(), Answered: g.answered.Load(),
		Refused: g.refused.Load(), Resumed: g.resumed.Load(),
	}
	if sockets := g.node.sockets.Load(); sockets != nil && uriOf(g.env.State(), current.Serving, false) != "" {
		p.URL, p.Registration = g.node.cfg.endpoint().Page, sockets.registration.Load().(string)
		p.Outage = sockets.probe.outage()
	}
	if g.webhook != nil {
		p.Webhook = g.webhook.Status()
	}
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
		c.State, c.Detached, c.Position, c.Started = string(v.State), v.Detached, v.Position, v.Since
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
