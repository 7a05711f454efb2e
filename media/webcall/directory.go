package webcall

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
	"bellwether/media/webcall/agents"
)

// directoryKey is the record of a group's agents.Directory.
const directoryKey = "directory"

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
	g, all := s.group, allAgents(s.group.env.State())
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.directory.Find(p, dialled, all)
}

// AnswersFirst is call.Env.AnswersFirst.
func (s *session) AnswersFirst(agent string) bool {
	g := s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.directory.AnswersFirst(agent)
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
			_, _ = role.Ask(ctx, g.env.Query.To(proxy.ID), EntryQuery, e) // the next call tells it again
		}()
	}
}

// learn answers EntryQuery.
func (g *group) learn(e agents.Entry) {
	g.env.Do(directoryKey, func(_ *transaction.Layer, err error) {
		g.mu.Lock()
		defer g.mu.Unlock()
		if err == nil && g.directory.Learn(e, allAgents(g.env.State())) {
			g.env.Store.Share(g.env.Group.ID, directoryKey, g.directory.Bytes(), time.Time{}, nil)
		}
	})
}
