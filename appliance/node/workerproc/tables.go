package workerproc

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/front/dispatch"
	"bellwether/controller/front/policy"
	"bellwether/controller/link"
	"bellwether/controller/machine/size"
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// errUnserved means that nobody serves what the message is for just now; its
// retransmission may find somebody.
var errUnserved = errors.New("next hop is not served")

// maxCallIDs bounds the remembered Call-IDs of one generation.
const maxCallIDs = 200_000

// tables are what this process knows beside the cluster state to dispatch its
// own next hops. It implements dispatch.Tables.
type tables struct {
	p      *Process
	sealer atomic.Pointer[token.Sealer]

	minLoad policy.MinLoad

	mu       sync.Mutex
	reported map[*link.Conn]map[state.GroupID]float64 // I-CSCFs and voicemail groups that each front has a link to
	now, old map[string]state.GroupID                 // I-CSCF chosen for a Call-ID, in two generations
	turned   time.Time
}

func newTables(p *Process) *tables {
	return &tables{
		p: p, reported: map[*link.Conn]map[state.GroupID]float64{},
		now: map[string]state.GroupID{}, turned: time.Now(),
	}
}

// route decides where a message goes inside the cluster.
func (t *tables) route(kind state.Kind, m *sipmsg.Message) (state.GroupID, error) {
	d := dispatch.Decide(dispatch.Input{
		Message: m, Entry: kind.Entry(), Flow: sipmsg.Flow{Node: t.p.cfg.Node.Name},
		State: t.p.State(), Sealer: t.sealer.Load(), Tables: t,
	})
	switch d.Verdict {
	case dispatch.To:
		if d.Chosen {
			t.remember(m.CallID(), d.Group)
		}
		return d.Group, nil
	case dispatch.Drop:
		return 0, fmt.Errorf("%w: %s", errUnserved, d.Drop)
	}
	return 0, fmt.Errorf("no next hop of kind %s for this message", kind)
}

// token is that which a request is routed by.
func (t *tables) token(m *sipmsg.Message) (token.Token, bool) {
	return dispatch.Token(m, t.sealer.Load())
}

// Flow is unknown here: a worker's next hop towards a phone carries a token.
func (t *tables) Flow(sipmsg.Flow) (state.GroupID, bool) { return 0, false }

// Shared is unknown for the same reason.
func (t *tables) Shared(sipmsg.Flow) (state.GroupID, bool) { return 0, false }

// Call returns the I-CSCF chosen for a Call-ID within the last 64·T1.
func (t *tables) Call(callID string) (state.GroupID, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.turn()
	g, ok := t.now[callID]
	if !ok {
		g, ok = t.old[callID]
	}
	return g, ok
}

func (t *tables) remember(callID string, g state.GroupID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.turn()
	t.now[string([]byte(callID))] = g // a copy: the message's buffer goes
}

// turn ages the Call-IDs: an entry lives for one to two generations of 64·T1.
func (t *tables) turn() {
	age := time.Since(t.turned)
	keep := 64 * t.p.now().SIP.T1
	if age < keep && len(t.now) < size.Scale(maxCallIDs) {
		return
	}
	t.old, t.now, t.turned = t.now, map[string]state.GroupID{}, time.Now()
	if age > 2*keep {
		t.old = nil
	}
}

// LeastLoaded chooses an I-CSCF by min-load; one of this process unless it is clearly more loaded.
func (t *tables) LeastLoaded(service state.Services) (state.GroupID, bool) {
	st := t.p.State()
	var groups []state.GroupID
	for g := range st.Groups() {
		if g.Kind == state.ICSCF && t.Reachable(g.ID) {
			groups = append(groups, g.ID)
		}
	}
	return t.minLoad.ChooseLocal(st.Takers(groups, service), func(g state.GroupID) (float64, bool) {
		if e := t.p.engine(g); e != nil {
			return float64(e.inFlight.Load()), true
		}
		return 0, false
	})
}

// Reachable reports whether the group is served here, or may be through a front.
func (t *tables) Reachable(g state.GroupID) bool {
	if t.p.engine(g) != nil {
		return true
	}
	gr, ok := t.p.State().Group(g)
	if !ok || gr.Serving == "" || t.p.links.any() == nil {
		return false
	}
	if gr.Kind != state.ICSCF {
		return true // the front that relays knows better
	}
	return t.hasReport(g)
}

func (t *tables) hasReport(g state.GroupID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, groups := range t.reported {
		if _, ok := groups[g]; ok {
			return true // a front that has just begun may not know all yet
		}
	}
	return false
}

// report takes the loads that a front knows.
func (t *tables) report(from *link.Conn, loads map[uint32]float64) {
	for g, l := range loads {
		t.minLoad.Report(g, l)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reported[from] = loads
}

// forget drops what a front that is gone had reported.
func (t *tables) forget(from *link.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.reported, from)
}
