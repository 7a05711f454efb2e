package webcall

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/protocol"
)

// maxRemembered bounds the visitors of one minute, and the tickets and tokens that
// were used. Beyond it calls are refused.
const maxRemembered = 200_000

// refusal is why a WebCall starts no call.
type refusal struct {
	code   int
	reason string
	retry  uint32 // seconds
}

func refuse(code int, format string, args ...any) *refusal {
	return &refusal{code: code, reason: fmt.Sprintf(format, args...)}
}

var errNoProxy = &refusal{503, "no proxy takes calls now", 2}

// admission is a WebCall that may start a call.
type admission struct {
	call.Params
	once []claims // the ticket and the visitor token, as far as they are good for one call
}

// admit makes the checks that need no memory. A balancer makes them, and then the proxy.
// ticket is nil if the page has none.
func (c Config) admit(st *state.State, from *conn, m protocol.Message, ticket *claims) (admission, *refusal) {
	a := admission{ID: cdr.NewID(), From: m.From, Subject: m.Subject, Video: m.Video, Visitor: network(from.address)}
	a.Page, a.Fields, a.TextOnly, a.PageCall = m.Page, m.Fields, !m.Audio && !m.Video && m.SDP == "", m.Call
	if a.Address = from.address; isBanned(st, a.Address) {
		return a, refuse(403, "the visitor's address is banned")
	}
	if ticket != nil {
		a.once = append(a.once, *ticket)
	} else if from.foreign != "" {
		return a, refuseOrigin(from.foreign)
	}
	var visitor claims
	if c.VisitorSecret != "" {
		var err error
		if visitor, err = verifyVisitor(c.VisitorSecret, m.Visitor); err != nil {
			return a, refuse(401, "the visitor token %v", err)
		}
	}
	if visitor.ID != "" {
		a.once = append(a.once, visitor)
	}
	if visitor.Subject != "" {
		a.Visitor = "sub " + visitor.Subject
	}
	if visitor.Name != "" {
		a.From = dialog.Text(visitor.Name, 256)
	}
	g, agent, ok := offered(st, m)
	switch {
	case !ok && m.Agent != "":
		return a, refuse(404, "no group offers direct calls to this agent")
	case !ok:
		return a, refuse(404, "there is no such group")
	case visitor.Group != "" && visitor.Group != g.Name:
		return a, refuse(403, "the visitor token is for another group")
	}
	t := c.targetOf(st, g, time.Now())
	a.Group, a.Agent, a.Voicemail, a.Confirm, a.Closed = t.Name, agent, t.Voicemail, t.Confirm, t.closed
	a.AllKeys = t.AllKeys
	a.Cluster, a.Hunts = t.cluster, t.hunts && !a.TextOnly // a chat cannot go to a mailbox
	a.Ring, a.MaxWait = time.Duration(t.RingSeconds)*time.Second, time.Duration(t.WaitSeconds)*time.Second
	return a, nil
}

// offered returns the group that a WebCall names, or the agent as the operator wrote
// it with the first group that offers the agent.
func offered(st *state.State, m protocol.Message) (g state.AgentGroup, agent string, ok bool) {
	if m.Agent == "" {
		g, ok = dialPlanOf(st).AgentGroup(m.Group)
		return g, "", ok
	}
	key := agents.Key(m.Agent)
	for _, stored := range st.AgentGroups() {
		g, _ := dialPlanOf(st).AgentGroup(stored.Name)
		if i := slices.IndexFunc(g.Agents, func(uri string) bool { return agents.Key(uri) == key }); g.Direct && i >= 0 {
			return g, g.Agents[i], true
		}
	}
	return g, "", false
}

func refuseOrigin(origin string) *refusal {
	return refuse(403, "the origin %s is not allowed by webcall.origins or --origin", dialog.Text(origin, 100))
}

// dialPlanOf is that of the proxy's own cluster, which knows the agents that are gone.
func dialPlanOf(st *state.State) reach.Call {
	domain, _ := st.Setting(state.DomainSetting)
	return reach.Call{State: st, Domain: domain, Now: time.Now()}
}

// network names a visitor by address. One subscriber has a whole /64.
func network(addr netip.Addr) string {
	if p, err := addr.Prefix(64); err == nil {
		return p.String()
	}
	return addr.String()
}

// limits counts the calls of a node and of each visitor. The zero value is empty.
type limits struct {
	mu     sync.Mutex
	total  int
	calls  map[string]int // in progress, by visitor
	minute time.Time
	starts map[[sha256.Size]byte]int       // since minute, by visitor
	used   map[[sha256.Size]byte]time.Time // IDs of tickets and tokens, with their end
}

// take counts a new call, unless a limit forbids it.
func (l *limits) take(cfg Config, now time.Time, a admission) *refusal {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.minute) >= time.Minute {
		l.minute, l.starts = now, map[[sha256.Size]byte]int{}
		maps.DeleteFunc(l.used, func(_ [sha256.Size]byte, end time.Time) bool { return now.After(end) })
	}
	visitor := sha256.Sum256([]byte(a.Visitor))
	for _, c := range a.once {
		switch _, used := l.used[sha256.Sum256([]byte(c.ID))]; {
		case used && c.Proxy != 0:
			return refuse(403, "the ticket was used already")
		case used:
			return refuse(401, "the visitor token was used already")
		}
	}
	switch {
	case cfg.VisitorCalls > 0 && l.calls[a.Visitor] >= cfg.VisitorCalls:
		return &refusal{429, fmt.Sprintf("a visitor may have %d calls at a time", cfg.VisitorCalls), 30}
	case cfg.VisitorRate > 0 && l.starts[visitor] >= cfg.VisitorRate:
		retry := uint32(l.minute.Add(time.Minute).Sub(now).Seconds()) + 1
		return &refusal{429, fmt.Sprintf("a visitor may start %d calls a minute", cfg.VisitorRate), retry}
	case l.total >= cfg.MaxCalls || len(l.starts) >= maxRemembered || len(l.used) >= maxRemembered:
		return &refusal{503, "the proxy is at its call limit", 10}
	}
	if l.used == nil {
		l.used = map[[sha256.Size]byte]time.Time{}
	}
	for _, c := range a.once {
		l.used[sha256.Sum256([]byte(c.ID))] = c.ExpiresAt.Add(clockSkew)
	}
	l.starts[visitor]++
	l.add(a.Visitor, 1)
	return nil
}

// count adds to the calls in progress, whatever the limits are.
func (l *limits) count(visitor string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(visitor, n)
}

func (l *limits) add(visitor string, n int) {
	if l.calls == nil {
		l.calls = map[string]int{}
	}
	l.total += n
	if l.calls[visitor] += n; l.calls[visitor] == 0 {
		delete(l.calls, visitor)
	}
}

// connections returns the number of calls in progress.
func (l *limits) connections() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total
}
