package webcall

import (
	"context"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/ua"
	"bellwether/media/webcall/agents"
)

func allAgents(st *state.State) (all []string) {
	for _, g := range st.AgentGroups() {
		all = append(all, g.Agents...)
	}
	return all
}

// AgentOf is call.Env.AgentOf.
func (s *session) AgentOf(p ua.Party, dialled string) string {
	if p.URI == "" {
		return ""
	}
	n, all := s.group.node, allAgents(s.group.env.State())
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.directory.Find(p, dialled, all)
}

// announce tells every proxy an agent's caller ID, for a later transfer to that agent.
func (g *group) announce(id agents.CallerID) {
	st := g.env.State()
	if !slices.Contains(allAgents(st), id.Agent) {
		return
	}
	for _, proxy := range served(st) {
		go func() {
			ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
			defer cancel()
			_ = ask(ctx, g.env.Query, proxy.ID, query{CallerID: &id}, new(bool)) // the next call tells it again
		}()
	}
}

func (g *group) learn(id agents.CallerID) {
	all := allAgents(g.env.State())
	g.node.mu.Lock()
	defer g.node.mu.Unlock()
	g.node.directory.Learn(id, all)
}
