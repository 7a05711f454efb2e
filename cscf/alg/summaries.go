package alg

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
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

// relayed is the value of QualityHeader in an INVITE or its 2xx, and announces a report.
const relayed = "relayed"

// relayedAt precedes the relay's address, in an INVITE that may have no SDP to name it.
const relayedAt = relayed + ";at="

func (g *leg) announce(invite *sipmsg.Message) {
	invite.RemoveNamed(QualityHeader)
	invite.AddNamed(QualityHeader, relayedAt+g.Local[core].String())
}

// announcedRelay returns the address that announce has written, or zero.
func announcedRelay(m *sipmsg.Message) (relay netip.Addr) {
	for value := range m.Named(QualityHeader) {
		if at, ok := strings.CutPrefix(value, relayedAt); ok {
			relay = sdp.Address(at)
		}
	}
	return relay
}

// Relayed reports whether an INVITE or its 2xx comes from a relayed user agent.
func Relayed(m *sipmsg.Message) bool {
	for range m.Named(QualityHeader) {
		return true
	}
	return false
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
	for _, id := range callIDs {
		for _, g := range a.calls[id] {
			if !g.ended && !g.Transit && !g.HoldOnly && time.Since(g.reported) < maxReportAge {
				found[id] = found[id].With(Live{g.report.Summary(g.Caller == access), []string{a.hostOf(g.Host).node}})
			}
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

// AddQuality gives QualityHeader to a message that the IBCF sends to the core on behalf of a relayed
// trunk: an INVITE, or the response to a BYE.
func (a *ALG) AddQuality(m *sipmsg.Message, e Edge) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.calls[m.CallID()] {
		switch {
		case g.Edge != e.ID || g.Trunk != e.Trunk:
		case m.IsRequest():
			g.announce(m)
		case g.report.ID != "":
			m.AddNamed(QualityHeader, formatQuality(g.report))
		}
	}
}
