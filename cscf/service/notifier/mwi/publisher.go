package mwi

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/notifier/document"
)

const (
	queryTimeout = 2 * time.Second
	maxBatch     = 64 << 10 // bytes of the mailboxes' names in an update
)

// Config is what a Publisher needs of its voicemail group. State, Serving, After and Query are
// those of role.Env.
type Config struct {
	Group   state.GroupID
	State   func() *state.State
	Serving func() bool
	After   func(time.Duration, func()) (stop func())
	Query   role.Sender
	// Read returns the summary of a mailbox, and the time until its first message expires; 0: never.
	Read func(mailbox string) (document.Summary, time.Duration)
	// Members, if not nil, returns who else may subscribe to a mailbox.
	Members func(mailbox string) []string
}

// Publisher updates the Replicas while its group has the mailboxes. It is safe for concurrent use.
type Publisher struct {
	cfg    Config
	ctx    context.Context // ends with Stop
	cancel context.CancelFunc

	mu         sync.Mutex
	mailboxes  map[string]mailbox // those with messages or members
	nextExpiry time.Time          // no message expires before; zero: none does
	sessions   map[state.GroupID]*session
	stopTick   func()
}

type mailbox struct {
	summary entry
	expires time.Time
}

type session struct {
	id, seq uint64
	pending []string
	running bool
}

// NewPublisher reads the given mailboxes, and publishes from the next tick on.
func NewPublisher(cfg Config, mailboxes []string) *Publisher {
	p := &Publisher{cfg: cfg, mailboxes: map[string]mailbox{}, sessions: map[state.GroupID]*session{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range mailboxes {
		p.read(name)
	}
	p.stopTick = cfg.After(tickInterval/10, p.tick)
	return p
}

// Stop ends timers and queries.
func (p *Publisher) Stop() {
	p.cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopTick()
}

// Refresh reads a mailbox again, after a write. It does not block.
func (p *Publisher) Refresh(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.read(name)
}

// RefreshShared reads the mailboxes with members again, after a change of the subscribers.
func (p *Publisher) RefreshShared() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, box := range p.mailboxes {
		if box.summary.Members != "" {
			p.read(name)
		}
	}
}

// read publishes a mailbox if its summary has changed. mu is held.
func (p *Publisher) read(name string) {
	counts, ttl := p.cfg.Read(name)
	summary := entry{Summary: counts}
	if p.cfg.Members != nil {
		summary.Members = strings.Join(p.cfg.Members(name), "\n")
	}
	old, box := p.mailboxes[name], mailbox{summary: summary}
	if ttl > 0 {
		box.expires = time.Now().Add(ttl)
		p.noteExpiry(box.expires)
	}
	if p.mailboxes[name] = box; summary.Empty() {
		delete(p.mailboxes, name)
	}
	if summary == old.summary {
		return
	}
	for g, s := range p.sessions {
		s.pending = append(s.pending, name)
		p.send(g, s)
	}
}

func (p *Publisher) noteExpiry(at time.Time) {
	if p.nextExpiry.IsZero() || at.Before(p.nextExpiry) {
		p.nextExpiry = at
	}
}

// expired returns the mailboxes of which a message has expired.
func (p *Publisher) expired(now time.Time) (names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.nextExpiry.IsZero() || now.Before(p.nextExpiry) {
		return nil
	}
	p.nextExpiry = time.Time{}
	for name, box := range p.mailboxes {
		if now.Before(box.expires) {
			p.noteExpiry(box.expires)
		} else if !box.expires.IsZero() {
			names = append(names, name)
		}
	}
	return names
}

// tick sends each S-CSCF group an update, even an empty one: that finds a group's successor.
func (p *Publisher) tick() {
	for _, name := range p.expired(time.Now()) {
		p.Refresh(name)
	}
	st, serving := p.cfg.State(), p.cfg.Serving()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return
	}
	p.stopTick = p.cfg.After(tickInterval, p.tick)
	if holder, _ := st.VoicemailGroup(); holder.ID != p.cfg.Group || !serving {
		clear(p.sessions)
		return
	}
	for g := range st.Groups() {
		if g.Kind == state.SCSCF && p.sessions[g.ID] == nil {
			p.sessions[g.ID] = &session{id: rand.Uint64()}
		}
	}
	for g, s := range p.sessions {
		p.send(g, s)
	}
}

// send begins the next update of a session, unless one is in progress. mu is held.
func (p *Publisher) send(g state.GroupID, s *session) {
	if s.running || p.ctx.Err() != nil {
		return
	}
	s.running = true
	u := update{Session: s.id, Seq: s.seq, Summaries: map[string]entry{}}
	for size := 0; len(s.pending) > 0 && size < maxBatch; s.pending = s.pending[1:] {
		name := s.pending[0]
		u.Summaries[name], size = p.mailboxes[name].summary, size+len(name)+len(p.mailboxes[name].summary.Members)
	}
	if u.More = len(s.pending) > 0; !u.More {
		s.pending = nil
	}
	go func() {
		ctx, cancel := context.WithTimeout(p.ctx, queryTimeout)
		defer cancel()
		_, err := role.AskOnce(ctx, p.cfg.Query.To(g), Query, u)
		p.sent(g, s, err)
	}()
}

// sent goes on after an update. A session that has worked is replaced at once, any other at the next tick.
func (p *Publisher) sent(g state.GroupID, s *session, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.running = false
	switch {
	case p.sessions[g] != s:
	case err != nil && (s.seq <= 1 || len(s.pending) > 0):
		delete(p.sessions, g)
	case err != nil:
		*s = session{id: rand.Uint64()}
		p.send(g, s)
	case s.seq == 0:
		s.seq, s.pending = 1, slices.Collect(maps.Keys(p.mailboxes))
		p.send(g, s)
	default:
		if s.seq++; len(s.pending) > 0 {
			p.send(g, s)
		}
	}
}
