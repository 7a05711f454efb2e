package scale

import (
	"context"
	"fmt"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// atOnce is how many phones of a lane register at a time.
const atOnce = 4096

// lane is a shard of the event router: it has a transaction layer of each role,
// and phones. What it sends to itself arrives at once, and time passes only when
// all its phones are registered: then it passes at once, too.
type lane struct {
	c      *cluster
	layers map[state.GroupID]*transaction.Layer
	phones map[string]*phone // by Call-ID, those that wait for an answer
	now    time.Time
	timers []*timer
	nonce  string // of the last challenge
	err    error

	mu     sync.Mutex
	wake   sync.Cond
	events []func()
}

type timer struct {
	due time.Time
	fn  func() // nil: stopped
}

func newLane(c *cluster) *lane {
	l := &lane{c: c, layers: map[state.GroupID]*transaction.Layer{}, phones: map[string]*phone{}, now: time.Now()}
	l.wake.L = &l.mu
	for kind, g := range c.groups {
		via := token.Token{Mode: token.Via, Group: g}
		addr, _ := c.State().ServiceAddr(g)
		cfg := transaction.Config{SentBy: func(transaction.Peer) string { return addr.String() }, Secret: secret}
		if kind == state.ICSCF {
			via.Group, cfg.Recovery, cfg.Promiseless = 0, -1, true
		}
		cfg.Token = c.sealer.Seal(via)
		cfg.Alike = func(group uint32) bool { return group == c.groups[state.ICSCF] }
		l.layers[g] = transaction.New(cfg, env{l, g}, c.user(g))
	}
	return l
}

// register registers users, from the one of a number on.
func (l *lane) register(ctx context.Context, from, to int, done func(n int)) error {
	for ; from < to && l.err == nil; from += atOnce {
		n := min(atOnce, to-from)
		for i := range n {
			p := newPhone(from + i)
			l.phones[p.callID] = p
			l.send(p)
		}
		for len(l.phones) > 0 && l.err == nil {
			l.next()()
		}
		l.pass()
		done(n)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return l.err
}

// next waits for an event.
func (l *lane) next() func() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.events) == 0 {
		l.wake.Wait()
	}
	fn := l.events[0]
	if l.events = l.events[1:]; len(l.events) == 0 {
		l.events = nil
	}
	return fn
}

// pass lets everything that waits for a time have its time.
func (l *lane) pass() {
	for len(l.timers) > 0 {
		due := l.timers
		l.timers = nil
		for _, t := range due {
			if t.fn != nil {
				if t.due.After(l.now) {
					l.now = t.due
				}
				t.fn()
			}
		}
	}
	for g, layer := range l.layers {
		if servers, clients := layer.Len(); servers+clients > 0 && l.err == nil {
			l.err = fmt.Errorf("group %d has %d transactions left", g, servers+clients)
		}
	}
}

func (l *lane) post(fn func()) {
	l.mu.Lock()
	l.events = append(l.events, fn)
	l.mu.Unlock()
	l.wake.Signal()
}

// send gives the REGISTER of a phone to its P-CSCF.
func (l *lane) send(p *phone) {
	m, err := sipmsg.Parse(p.register(l.nonce))
	if err != nil {
		l.err = fmt.Errorf("make a REGISTER: %w", err)
		return
	}
	l.layers[l.c.groups[state.PCSCF]].Receive(m, transaction.Peer{Flow: p.flow})
}

// answered takes what a phone receives.
func (l *lane) answered(m *sipmsg.Message) {
	p := l.phones[m.CallID()]
	switch {
	case p == nil || m.Status() < 200:
	case m.Status() == 401 && p.cseq < 3:
		l.nonce = nonceOf(m)
		l.send(p)
	case m.Status() == 200:
		delete(l.phones, p.callID)
	default:
		l.err = fmt.Errorf("register %s: answered %d %s", p.aor, m.Status(), m.Reason())
	}
}

// env is what the transaction layer of a group has in a lane.
type env struct {
	l     *lane
	group state.GroupID
}

func (e env) Now() time.Time { return e.l.now }
func (e env) Post(fn func()) { e.l.post(fn) }

func (e env) After(d time.Duration, fn func()) (stop func()) {
	t := &timer{e.l.now.Add(d), fn}
	e.l.timers = append(e.l.timers, t)
	return func() { t.fn = nil }
}

func (e env) Send(to transaction.Peer, raw []byte) {
	m, err := sipmsg.Parse(raw)
	switch {
	case err != nil:
		e.l.err = fmt.Errorf("group %d sends a malformed message: %w", e.group, err)
	case to.Group == 0:
		e.l.post(func() { e.l.answered(m) })
	default:
		e.l.post(func() {
			e.l.layers[to.Group].Receive(m, transaction.Peer{Group: e.group, InProcess: true})
		})
	}
}
