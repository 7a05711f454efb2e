package notifier

import (
	"math/rand/v2"
	"slices"
	"time"

	"bellwether/controller/state"
)

// groupTimeout is how long the reports of a group that does not answer are kept or awaited:
// longer than a failover.
const groupTimeout = 5 * time.Second

// resource is a topic with subscriptions in this group.
type resource struct {
	subscriptions map[Watcher][]*subscription
	reports       map[state.GroupID]report
}

// poller fetches the reports of one group. Notifier.mu guards it.
type poller struct {
	group        state.GroupID
	session, seq uint64
	pending      map[Topic]bool // to add, or if false to drop
	due, scan    bool
	running      bool
	failingSince time.Time // zero: the last poll was answered
}

func (p *poller) down() bool {
	return !p.failingSince.IsZero() && time.Since(p.failingSince) >= groupTimeout
}

// pollAll polls every S-CSCF group, and forgets the groups that were removed. mu is held.
func (n *Notifier) pollAll() {
	if n.polled == 0 {
		clear(n.pollers)
		return
	}
	groups := n.groups()
	for _, g := range groups {
		if n.pollers[g] == nil {
			n.pollers[g] = &poller{group: g, pending: map[Topic]bool{}}
		}
	}
	for g, p := range n.pollers {
		if slices.Contains(groups, g) {
			p.scan = true
			n.poll(p)
			continue
		}
		delete(n.pollers, g)
		for _, res := range n.resources {
			delete(res.reports, g)
			n.notifyAll(res)
		}
	}
}

func (n *Notifier) groups() (groups []state.GroupID) {
	if n.cfg.Groups != nil {
		return n.cfg.Groups()
	}
	for g := range n.cfg.State().Groups() {
		if g.Kind == state.SCSCF {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// announce tells all groups that a topic is watched, or no longer. mu is held.
func (n *Notifier) announce(t Topic, watched bool) {
	switch {
	case n.local(t):
		return
	case watched:
		n.polled++
	default:
		n.polled--
	}
	for _, p := range n.pollers {
		switch {
		case p.seq > 0:
			p.pending[t] = watched
			n.poll(p)
		case watched && p.down():
			n.presume(p.group, t)
		}
	}
}

func (n *Notifier) wake(g state.GroupID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if p := n.pollers[g]; p != nil {
		n.poll(p)
	}
}

// poll has a group polled as soon as the poll in progress has ended. mu is held.
func (n *Notifier) poll(p *poller) {
	if p.due = true; p.running || n.ctx.Err() != nil {
		return
	}
	p.due, p.running = false, true
	q := p.nextRequest()
	go func() {
		r, err := n.query(p.group, q)
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.pollers[p.group] != p {
			return
		}
		if err != nil || r.Reset {
			n.pollFailed(p, r.Reset)
		} else {
			n.pollAnswered(p, r)
		}
		if p.running = false; p.due {
			n.poll(p)
		}
	}()
}

func (p *poller) nextRequest() request {
	if p.seq == 0 {
		p.session = rand.Uint64()
		return request{Session: p.session}
	}
	q := request{Session: p.session, Seq: p.seq, Scan: p.scan}
	p.scan = false
	for t, add := range p.pending {
		if add {
			q.Add = append(q.Add, t)
		} else {
			q.Drop = append(q.Drop, t)
		}
		if delete(p.pending, t); len(q.Add)+len(q.Drop) == maxBatch {
			break
		}
	}
	return q
}

func (n *Notifier) pollAnswered(p *poller, r reply) {
	if p.seq++; p.seq == 1 {
		for t := range n.resources {
			if !n.local(t) {
				p.pending[t] = true
			}
		}
	} else {
		p.failingSince = time.Time{}
	}
	for _, report := range r.Reports {
		if res := n.resources[report.Topic]; res != nil {
			res.reports[p.group] = report
			n.notifyAll(res)
		}
	}
	p.due = p.due || r.More || len(p.pending) > 0
}

// pollFailed ends the session. The next one begins at once after a first reset, else at the next tick.
func (n *Notifier) pollFailed(p *poller, reset bool) {
	p.seq, p.due = 0, reset && p.failingSince.IsZero()
	clear(p.pending)
	if p.failingSince.IsZero() {
		p.failingSince = time.Now()
	}
	if p.down() {
		for t := range n.resources {
			if !n.local(t) {
				n.presume(p.group, t)
			}
		}
	}
}

// presume replaces the report of a group that is down, or of a release without a notifier,
// by what the cluster state says.
func (n *Notifier) presume(g state.GroupID, t Topic) {
	assigned, _ := n.cfg.State().Assignment(state.SCSCF, n.cfg.Users.IMPI(t.Identity))
	res, r := n.resources[t], report{presumed: assigned == g && t.Event != DialogEvent}
	if old, ok := res.reports[g]; !ok || old.Topic == t || old.presumed != r.presumed {
		res.reports[g] = r // without Topic, unlike a group's own report
		n.notifyAll(res)
	}
}
