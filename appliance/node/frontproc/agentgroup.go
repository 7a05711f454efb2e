package frontproc

import (
	"context"

	"bellwether/controller/api"
)

// PutAgentGroup completes extensions with the domain of this node's PBX.
func (s source) PutAgentGroup(ctx context.Context, g api.AgentGroup, replace bool) error {
	w := &s.p.cfg.WebCall
	agents := make([]string, len(g.Agents))
	for i, agent := range g.Agents {
		agents[i] = w.Agent(agent)
	}
	g.Agents, g.Voicemail = agents, w.Agent(g.Voicemail)
	return s.Backend.PutAgentGroup(ctx, g, replace)
}
