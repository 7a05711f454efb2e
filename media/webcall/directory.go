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

// AnswersFirst is call.Env.AnswersFirst.
func (s *session) AnswersFirst(agent string) bool {
	n := s.group.node
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.directory.AnswersFirst(agent)
}

// announce tells every proxy what a call has shown of an agent.
func (g *group) announce(e agents.Entry) {
	st := g.env.State()
	if !slices.Contains(allAgents(st), e.Agent) {
		return
	}
	for _, proxy := range served(st) {
		go func() {
			ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
			defer cancel()
			_ = ask(ctx, g.env.Query, proxy.ID, query{Entry: &e}, new(bool)) // the next call tells it again
		}()
	}
}

func (g *group) learn(e agents.Entry) {
	all := allAgents(g.env.State())
	g.node.mu.Lock()
	defer g.node.mu.Unlock()
	g.node.directory.Learn(e, all)
}
