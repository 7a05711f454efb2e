package webcall

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/ha"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/webhook"
)

// The keys of a group's records, each followed by a call's ID.
const (
	callKey = "call/" // a call in progress, as package call encodes it
	cdrKey  = "cdr/"  // a CDR as JSON, until a file has it

	missedKey = "missed/" // a line of cdr.Missed, until the files have it
)

// group is the role of one group.
type group struct {
	node     *node
	env      role.Env
	ctx      context.Context // ends with the role
	stop     context.CancelFunc
	found    int         // calls in the store at the start
	restored atomic.Bool // each of them has its session
	wake     chan struct{}
	arbiter  arbiter
	webhook  *webhook.Queue
	mail     *webhook.Queue
	checker  checker
	bansOf   *state.State // see endBannedCalls

	started, redirected, answered, refused, resumed atomic.Uint64

	mu        sync.Mutex
	talked    map[string][]time.Duration // for the next report
	directory agents.Directory
	past      []pastCall // oldest first
	refusal   refusedOrigin
}

// start is role.Kind.Start.
func (n *node) start(env role.Env) (role.Role, error) {
	g := &group{node: n, env: env, wake: make(chan struct{}, 1)}
	g.ctx, g.stop = context.WithCancel(context.Background())
	g.openQueues()
	var records []ha.Record
	env.Store.Range(env.Group.ID, func(r ha.Record) bool {
		if records = append(records, r); strings.HasPrefix(r.Key, callKey) {
			g.found++
		} else if r.Key == directoryKey {
			g.directory = agents.ParseDirectory(r.Value)
		}
		return true
	})
	n.mu.Lock()
	n.groups[env.Group.ID] = g
	n.mu.Unlock()
	go func() {
		if !g.restore(records) {
			return
		}
		go g.watchLosses()
		g.report()
	}()
	return g, nil
}

// restore continues the stored calls once the group is served and the ports are
// open. It reports false if the role was stopped before.
func (g *group) restore(records []ha.Record) bool {
	sockets := g.node.sockets.Load()
	for ; !g.env.Serving() || sockets == nil && g.found > 0; sockets = g.node.sockets.Load() {
		if !sleep(g.ctx, 5*time.Millisecond) {
			return false
		}
	}
	var wg sync.WaitGroup
	for _, r := range records {
		var ended cdr.Record
		if id, ok := strings.CutPrefix(r.Key, callKey); ok {
			s := g.newSession(id, sockets)
			wg.Go(func() { s.restore(call.Rebase(r)) })
		} else if strings.HasPrefix(r.Key, cdrKey) && json.Unmarshal(r.Value, &ended) == nil {
			g.charge(ended)
		} else if strings.HasPrefix(r.Key, missedKey) {
			g.restoreMissed(r.Value)
		}
	}
	wg.Wait()
	g.restored.Store(true)
	return true
}

func (g *group) newSession(id string, sockets *sockets) *session {
	s := &session{id: id, group: g, sockets: sockets}
	g.node.mu.Lock()
	defer g.node.mu.Unlock()
	g.node.sessions[id] = s
	return s
}

func (g *group) forget(s *session) {
	g.node.mu.Lock()
	defer g.node.mu.Unlock()
	if g.node.sessions[s.id] == s {
		delete(g.node.sessions, s.id)
	}
}

// ended replaces a call's record by its CDR.
func (g *group) ended(agentGroup string, r cdr.Record) {
	current, _ := g.env.State().Group(g.env.Group.ID)
	r.Workers, r.Epoch = []string{current.Serving}, current.Epoch
	if g.env.Charge != nil {
		b, _ := json.Marshal(r) // its types always encode
		g.env.Store.Share(current.ID, cdrKey+r.ID, b, time.Time{}, nil)
		g.charge(r)
	}
	g.env.Store.Delete(current.ID, callKey+r.ID, nil)
	if r.Outcome == cdr.Answered {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.talked == nil {
			g.talked = map[string][]time.Duration{}
		}
		g.talked[agentGroup] = append(g.talked[agentGroup], r.End.Sub(r.Answer))
	}
}

// charge has a stored CDR written, and then removes it from the store.
func (g *group) charge(r cdr.Record) {
	served := func() bool { return g.ctx.Err() == nil }
	remove := func() {
		if served() {
			g.env.Store.Delete(g.env.Group.ID, cdrKey+r.ID, nil)
		}
	}
	if g.env.Charge == nil {
		remove()
		return
	}
	g.env.Charge(r, served, remove)
}

// Stop lets go of the calls without ending them: the pages resume at the next server.
func (g *group) Stop() {
	g.stop()
	g.node.moved()
	for _, s := range g.node.allSessions(g) {
		s.release()
		g.forget(s)
	}
	g.node.mu.Lock()
	defer g.node.mu.Unlock()
	if g.node.groups[g.env.Group.ID] == g {
		delete(g.node.groups, g.env.Group.ID)
	}
}

// Stats is role.Role.Stats.
func (g *group) Stats() role.Stats {
	n := g.found
	if g.restored.Load() {
		n = len(g.Calls())
	}
	return role.Stats{Calls: n, Begun: n, Started: g.started.Load()}
}

// Calls is role.CallLister.Calls.
func (g *group) Calls() []role.Call {
	var calls []role.Call
	for _, s := range g.node.allSessions(g) {
		v := s.view()
		c := role.Call{CallID: v.CallID, From: s.sockets.ua.Account().AOR(), To: v.To, Role: "orig", State: "ringing", Started: v.Since}
		switch v.State {
		case "", call.Ended:
			continue
		case call.Answered, call.Established:
			c.State = "confirmed"
		}
		calls = append(calls, c)
	}
	return calls
}
