package alg

import (
	"context"
	"slices"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/media/relay/session"
)

// SummaryQuery asks for the quality of the relayed ones among some calls, by Call-ID.
var SummaryQuery = role.Query[[]string, map[string]Live]{Name: "media summaries", Encoding: role.JSON, Idempotent: true}

// Live is the state of a relayed call.
type Live struct {
	session.Summary
	Nodes []string `json:",omitempty"` // that relay it, in order of name
}

// With adds what is known of the call's other sessions.
func (l Live) With(other Live) Live {
	nodes := slices.Concat(l.Nodes, other.Nodes)
	slices.Sort(nodes)
	return Live{l.Worse(other.Summary), slices.Compact(nodes)}
}

// maxReportAge is how long a report counts as current.
const maxReportAge = 5 * time.Second

// Relayed reports whether an INVITE or its 2xx comes from a relayed user agent.
func Relayed(m *sipmsg.Message) bool { return private.MediaOf(m).Relayed }

func (g *leg) announce(invite *sipmsg.Message) {
	private.SetMedia(invite, private.Media{Relayed: true, Relay: g.Local[core]})
}

// Summary returns the quality in a BYE or its response, or zero. byCaller says that the
// caller has sent the BYE.
func Summary(m *sipmsg.Message, byCaller bool) session.Summary {
	if r, ok := Quality(m); ok {
		return r.Summary(byCaller == m.IsRequest())
	}
	return session.Summary{}
}

func (a *ALG) summaries(_ context.Context, callIDs []string) (map[string]Live, error) {
	found := map[string]Live{}
	a.mu.Lock()
	for _, g := range a.listedAs(callIDs) {
		if id, caller := g.listed(); !g.Transit && !g.HoldOnly && time.Since(g.reported) < maxReportAge {
			found[id] = found[id].With(Live{g.report.Summary(caller == access), []string{a.hostOf(g.Host).node}})
		}
	}
	a.mu.Unlock()
	return found, nil
}

// Users lists the user of each session.
func (a *ALG) Users() (users []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.live {
		users = append(users, g.User)
	}
	return users
}

// AddQuality gives private.Media to a message that the IBCF sends to the core on behalf of a relayed
// trunk: an INVITE, or the response to a BYE.
func (a *ALG) AddQuality(m *sipmsg.Message, callID string, e Edge) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.calls[callID] {
		switch {
		case g.Edge != e.ID || g.Trunk != e.Trunk:
		case m.IsRequest():
			g.announce(m)
		case g.report.ID != "":
			setQuality(m, g.report)
		}
	}
}
