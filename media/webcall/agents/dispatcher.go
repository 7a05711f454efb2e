// Package agents decides which caller gets which agent, for all proxies of a
// cluster, and reads the agents' presence.
//
// It holds no sockets, goroutines or clocks, and stores nothing: each proxy reports
// all its waiting callers and all the agents that its calls hold, so a new
// Dispatcher knows everything after one report of each proxy.
//
// Invariants: an agent is never given more calls than the group allows, and an
// earlier caller is served before a later one.
//
// Failure modes: a new Dispatcher waits for a silent proxy for ReportTimeout, and
// then does not know which agents that proxy holds.
package agents

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/media/webcall/erlang"
)

const (
	// ReportTimeout is how long a proxy's callers keep their place without a report.
	ReportTimeout = 3 * time.Second
	// holdTimeout is how long its agents stay held: until its calls can no longer resume.
	holdTimeout = 30 * time.Second
)

// ErrStale means that the proxy has sent a later report.
var ErrStale = errors.New("the report is outdated")

// Caller is a call that waits for an agent.
type Caller struct {
	ID     string    `json:"id"`
	Group  string    `json:"group"`
	Agent  string    `json:"agent,omitempty"` // the only member that will do
	Since  time.Time `json:"since"`
	Tried  []string  `json:"tried,omitempty"`  // agents that did not answer
	Busy   []string  `json:"busy,omitempty"`   // those of them who are in another call, and worth waiting for
	Queued bool      `json:"queued,omitempty"` // it has had a position, so a full queue does not refuse it
}

// Report is the whole state of one proxy.
type Report struct {
	Proxy   uint32                     `json:"proxy"` // group
	Epoch   uint64                     `json:"epoch"`
	Seq     uint64                     `json:"seq"`
	Callers []Caller                   `json:"callers,omitempty"`
	Holds   map[string]int             `json:"holds,omitempty"`  // calls by agent
	Talked  map[string][]time.Duration `json:"talked,omitempty"` // by agent group: calls ended since the last report
}

// Assignment is the decision for a caller. One of Agents, Position and Refusal is set.
type Assignment struct {
	Agents   []string      `json:"agents,omitempty"` // held from now on, until a report lacks them
	Last     bool          `json:"last,omitempty"`   // no other agent is left to try
	Shared   bool          `json:"shared,omitempty"` // the agents take several calls at a time
	Position int           `json:"position,omitempty"`
	ETA      time.Duration `json:"eta,omitempty"`
	// Refusal is 404 if the group is gone, 480 if no agent is left to try, 486 if the
	// queue is full.
	Refusal int `json:"refusal,omitempty"`
}

// Cluster is what a decision depends on beside the reports.
type Cluster struct {
	Proxies  []uint32 // the groups that are served
	Group    func(name string) (state.AgentGroup, bool)
	Presence func(agent string) Presence
	Absent   func(agent string) bool // certainly, also in a group without presence; may be nil
}

// Dispatcher is not safe for concurrent use. The zero value knows no proxy.
type Dispatcher struct {
	began    time.Time
	heard    time.Time // the last report of any proxy
	proxies  map[uint32]*proxy
	idle     map[string]time.Time // by Key: the end of the last call
	next     map[string]int       // by group: the member at which round-robin begins
	meanCall map[string]time.Duration
}

type proxy struct {
	Report // Holds are by Key
	at     time.Time
	reply  map[string]Assignment
}

// Key is the same for the spellings of an agent's URI.
func Key(agent string) string {
	u, err := sipmsg.ParseURI(agent)
	if err != nil || u.Port == 0 {
		return cmp.Or(u.AOR(), agent)
	}
	return fmt.Sprint(u.AOR(), ":", u.Port)
}

// Report takes a proxy's state and returns the assignments of its callers, by ID.
// A caller without one keeps waiting. A repeated report gets the same reply.
func (d *Dispatcher) Report(now time.Time, r Report, c Cluster) (map[string]Assignment, error) {
	if now.Sub(d.heard) > ReportTimeout { // another Dispatcher may have decided meanwhile
		*d = Dispatcher{
			began: now, proxies: map[uint32]*proxy{}, idle: map[string]time.Time{},
			next: map[string]int{}, meanCall: map[string]time.Duration{},
		}
	}
	d.heard = now
	d.expire(now)
	before := cmp.Or(d.proxies[r.Proxy], &proxy{})
	switch order := cmp.Or(cmp.Compare(r.Epoch, before.Epoch), cmp.Compare(r.Seq, before.Seq)); {
	case order < 0:
		return nil, ErrStale
	case order == 0:
		return before.reply, nil
	}
	p := &proxy{Report: r, at: now, reply: map[string]Assignment{}}
	p.Holds = map[string]int{}
	for agent, n := range r.Holds {
		p.Holds[Key(agent)] += n
	}
	for key, n := range before.Holds {
		if p.Holds[key] < n {
			d.idle[key] = now
		}
	}
	for group, durations := range r.Talked {
		for _, took := range durations {
			mean := cmp.Or(d.meanCall[group], took)
			d.meanCall[group] = mean + (took-mean)/5
		}
	}
	d.proxies[r.Proxy] = p
	unheard := slices.ContainsFunc(c.Proxies, func(id uint32) bool { return d.proxies[id] == nil })
	if len(r.Callers) > 0 && (!unheard || now.Sub(d.began) >= ReportTimeout) {
		d.assign(now, p, c)
	}
	return p.reply, nil
}

func (d *Dispatcher) expire(now time.Time) {
	for id, p := range d.proxies {
		if now.Sub(p.at) > holdTimeout {
			delete(d.proxies, id)
		}
	}
	for key, since := range d.idle {
		if now.Sub(since) > 24*time.Hour {
			delete(d.idle, key)
		}
	}
}

// Holds returns the number of calls of each agent, by Key.
func (d *Dispatcher) Holds() map[string]int {
	all := map[string]int{}
	for _, p := range d.proxies {
		for key, n := range p.Holds {
			all[key] += n
		}
	}
	return all
}

// assign goes through the callers of all proxies in the order of their arrival. An
// agent for a caller of another proxy is only set aside, for that proxy's next report.
func (d *Dispatcher) assign(now time.Time, to *proxy, c Cluster) {
	type waiting struct {
		Caller
		at *proxy
	}
	var queue []waiting
	for _, p := range d.proxies {
		for _, caller := range p.Callers {
			if a := p.reply[caller.ID]; now.Sub(p.at) <= ReportTimeout && a.Agents == nil && a.Refusal == 0 {
				queue = append(queue, waiting{caller, p})
			}
		}
	}
	slices.SortFunc(queue, func(a, b waiting) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID)) })
	holds, groups, ahead := d.Holds(), map[string]*group{}, map[string]int{}
	for _, w := range queue {
		if groups[w.Group] == nil {
			groups[w.Group] = d.group(w.Group, c)
		}
		g := groups[w.Group]
		if g.MaxQueue > 0 {
			g.busy = append(g.busy, w.Busy...)
		}
		free, busy, pending := g.candidates(now, w.Caller, holds)
		var a Assignment
		switch {
		case len(g.members) == 0:
			a.Refusal = 404
		case pending:
			continue
		case len(free) > 0:
			for _, m := range free {
				a.Agents = append(a.Agents, m.uri)
				holds[m.key]++
				if w.at == to {
					to.Holds[m.key]++
					d.next[w.Group] = m.index + 1
				}
			}
			g.next, a.Last, a.Shared = free[0].index+1, g.left(w.Caller) == len(free), g.CallsPerAgent > 1
		case busy == 0:
			a.Refusal = 480
		case ahead[w.Group] >= g.MaxQueue && !w.Queued:
			a.Refusal = 486
		default:
			ahead[w.Group]++
			a.Position = ahead[w.Group]
			if mean := d.meanCall[w.Group]; mean > 0 {
				a.ETA = erlang.Wait(a.Position, busy*g.CallsPerAgent, mean+g.wrapUp())
			}
		}
		if w.at == to {
			to.reply[w.ID] = a
		}
	}
}

// group is an agent group during one assign.
type group struct {
	state.AgentGroup
	members []member
	next    int
	busy    []string // by a 486 to an earlier caller, whom a later one must not pass
}

type member struct {
	uri, key string
	index    int
	presence Presence
	idle     time.Time
}

func (d *Dispatcher) group(name string, c Cluster) *group {
	g := &group{next: d.next[name]}
	g.AgentGroup, _ = c.Group(name)
	for i, uri := range g.Agents {
		m := member{uri: uri, key: Key(uri), index: i, presence: Unknown}
		if m.idle = d.idle[m.key]; c.Absent != nil && c.Absent(uri) {
			m.presence = Closed
		} else if g.Presence {
			m.presence = c.Presence(uri)
		}
		g.members = append(g.members, m)
	}
	return g
}

// wrapUp returns an agent's pause between two calls.
func (g *group) wrapUp() time.Duration {
	if g.CallsPerAgent != 1 {
		return 0
	}
	return time.Duration(g.WrapUpSeconds) * time.Second
}

// serves reports whether a member may take a caller, now or later.
func (g *group) serves(m member, caller Caller) bool {
	waits := g.MaxQueue > 0 && slices.Contains(caller.Busy, m.uri)
	return (caller.Agent == "" || caller.Agent == m.uri) && m.presence != Closed && (waits || !slices.Contains(caller.Tried, m.uri))
}

// left returns how many members may take a caller.
func (g *group) left(caller Caller) (n int) {
	for _, m := range g.members {
		if g.serves(m, caller) {
			n++
		}
	}
	return n
}

// candidates returns the agents to ring for a caller, how many are worth waiting
// for, and whether the presence of one is about to be known.
func (g *group) candidates(now time.Time, caller Caller, holds map[string]int) (free []member, busy int, pending bool) {
	for _, m := range g.members {
		switch {
		case !g.serves(m, caller):
		case m.presence == Pending:
			pending = true
		case m.presence == Busy, slices.Contains(g.busy, m.uri), holds[m.key] >= g.CallsPerAgent, now.Sub(m.idle) < g.wrapUp():
			busy++
		default:
			free = append(free, m)
		}
	}
	if len(free) == 0 || g.Strategy == state.RingAll {
		return free, busy, pending
	}
	n := len(g.members)
	return []member{slices.MinFunc(free, func(a, b member) int {
		switch g.Strategy {
		case state.RoundRobin:
			return cmp.Compare((a.index-g.next%n+n)%n, (b.index-g.next%n+n)%n)
		case state.LongestIdle:
			return cmp.Or(cmp.Compare(holds[a.key], holds[b.key]), a.idle.Compare(b.idle))
		}
		return 0 // the first of the list
	})}, busy, pending
}
