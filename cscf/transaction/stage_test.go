package transaction

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
)

// stage is a layer that may die at any step and is followed by another one,
// between a caller and phones that play their parts by themselves, as strictly
// as RFC 3261 allows. Nothing of it waits for anything but time.
type stage struct {
	t      *testing.T
	cfg    Config
	start  time.Time
	mu     sync.Mutex // the shard, and everything here
	layer  *Layer     // nil: dead
	life   *life
	lives  int
	keeps  bool
	store  map[string][]byte
	timers int
	steps  int      // of all lives
	dieAt  []int    // steps after which the layer dies
	lossy  bool     // what was not safe when it died is lost
	forget bool     // the records die with it
	groups [][]Peer // of the tale
	heir   bool     // the role finds ways anew
	caller *caller
	phones map[Peer]*phone
	wire   []func() // deliveries of the messages under way
	log    []string
}

// life is the Env of one layer.
type life struct {
	*stage
	dead  bool
	queue []func() // records on their way, in order
}

// keepingLife is a life with a store.
type keepingLife struct{ *life }

func (s *stage) say(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf("%8.3f ", time.Since(s.start).Seconds())+fmt.Sprintf(format, args...))
}

// born starts a layer, with what its predecessor left behind.
func (s *stage) born() {
	s.lives++
	s.life = &life{stage: s}
	if s.keeps {
		s.layer = New(s.cfg, keepingLife{s.life}, s)
	} else {
		s.layer = New(s.cfg, s.life, s)
	}
	if s.lives == 1 {
		return
	}
	if s.forget {
		clear(s.store)
	}
	s.say("-- carried on with %d records", len(s.store))
	for _, k := range slices.Sorted(maps.Keys(s.store)) {
		if s.layer == nil {
			return
		}
		whole, update := s.store[k], s.store[k+UpdateSuffix]
		if strings.HasSuffix(k, UpdateSuffix) {
			if s.store[strings.TrimSuffix(k, UpdateSuffix)] == nil {
				delete(s.store, k)
			}
			continue
		}
		if err := s.layer.Recover(whole, update); err != nil {
			s.t.Errorf("recover: %v", err)
		}
	}
}

// step counts what the layer does, and may be its last.
func (e *life) step() {
	e.steps++
	if !slices.Contains(e.dieAt, e.steps) {
		return
	}
	e.say("-- died")
	e.dead, e.layer = true, nil
	time.AfterFunc(time.Second, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.born()
	})
}

func (e *life) Now() time.Time { return time.Now() }

func (e *life) Send(to Peer, raw []byte) {
	if e.dead {
		return
	}
	m, err := sipmsg.Parse(slices.Clone(raw))
	if err != nil {
		e.t.Errorf("the layer sent a bad message: %v\n%s", err, raw)
		return
	}
	e.say("> %s %s", nameOf(to), summary(m))
	if to == e.caller.peer {
		e.transmit(func() { e.caller.take(m) })
	} else if p := e.phones[to]; p != nil {
		e.transmit(func() { p.take(m) })
	}
	e.step()
}

// transmit delivers messages in the order in which they were sent. The phones have no
// Timer I, so a retransmitted INVITE must not be overtaken by its CANCEL and ACK.
func (s *stage) transmit(deliver func()) {
	s.wire = append(s.wire, deliver)
	go s.locked(func() {
		next := s.wire[0]
		s.wire = s.wire[1:]
		next()
	})
}

func (s *stage) locked(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
}

func (e *life) After(d time.Duration, fn func()) func() {
	e.timers++
	over := false
	end := func() {
		if !over {
			over = true
			e.timers--
		}
	}
	t := time.AfterFunc(d, func() {
		e.locked(func() {
			end()
			if !e.dead {
				fn()
			}
		})
	})
	return func() { t.Stop(); end() }
}

func (e *life) Post(fn func()) { go e.locked(fn) }

const safeAfter = time.Millisecond

func (e keepingLife) Keep(key string, record []byte, until time.Time, done func(error)) {
	if e.dead {
		return
	}
	if len(strings.TrimSuffix(key, UpdateSuffix)) != hashSize || time.Until(until) < e.layerTimerC() {
		e.t.Errorf("kept under %q until %v", key, until)
	}
	e.say("keep %d bytes", len(record))
	record = slices.Clone(record)
	e.later(func() { e.store[key] = record }, done)
	e.step()
}

func (e *life) layerTimerC() time.Duration { return e.cfg.withDefaults().TimerC }

func (e keepingLife) Drop(key string) {
	if e.dead {
		return
	}
	e.say("drop")
	e.later(func() { delete(e.store, key) }, nil)
	e.step()
}

// later changes the store, and tells when that is safe.
func (e *life) later(change func(), done func(error)) {
	if !e.lossy {
		change()
		change = func() {}
	}
	e.queue = append(e.queue, func() {
		change()
		if done != nil {
			done(nil)
		}
	})
	time.AfterFunc(safeAfter, func() {
		e.locked(func() {
			fn := e.queue[0]
			e.queue = e.queue[1:]
			if !e.dead {
				fn()
			}
		})
	})
}

func (s *stage) Request(r *Request) { r.Forward(forward(r, s.groups...)) }

// Way goes by the branch where a role would go by the Route.
func (s *stage) Way(_ *Layer, m *sipmsg.Message, _ Peer, send func([]Target)) bool {
	if via, _ := m.TopVia(); !s.heir || m.Method() == "ACK" && via.Branch() != "z9hG4bKa1" {
		return false
	}
	send(slices.Concat(forward(&Request{Message: m}, s.groups...).Groups...))
	return true
}

func (s *stage) Ack(l *Layer, m *sipmsg.Message, from Peer) {
	for _, p := range s.phones {
		if m.ToTag() == p.tag() {
			l.Relay(m, p.peer)
		}
	}
}

func (s *stage) Stray(l *Layer, m *sipmsg.Message, from Peer) {
	s.say("stray %s", summary(m))
	l.RelayResponse(m, s.caller.peer)
}

// deliver gives the layer a message, if there is a layer.
func (s *stage) deliver(from Peer, raw []byte) {
	m, err := sipmsg.Parse(slices.Clone(raw))
	if err != nil {
		s.t.Errorf("%s sent a bad message: %v\n%s", nameOf(from), err, raw)
		return
	}
	if s.layer == nil {
		s.say("%s to nobody: %s", nameOf(from), summary(m))
		return
	}
	s.say("%s: %s", nameOf(from), summary(m))
	s.layer.Receive(m, from)
}

// repeat calls fn at once and again as an unreliable transport needs it, until
// it is false or 32 s have passed. mu is held.
func (s *stage) repeat(limit time.Duration, fn func() bool) {
	var again func(wait, total time.Duration)
	again = func(wait, total time.Duration) {
		if !fn() || total+wait > 32*time.Second {
			return
		}
		time.AfterFunc(wait, func() { s.locked(func() { again(min(2*wait, limit), total+wait) }) })
	}
	again(500*time.Millisecond, 0)
}

// caller is the user agent client upstream.
type caller struct {
	s         *stage
	peer      Peer
	heard     []int // distinct statuses, in order
	finals    []string
	cancelled time.Duration // when it gives up; 0: never
	asked     bool          // it has sent its CANCEL
	confirmed bool          // which was answered 200
	answered  time.Time     // when it heard its first final response
}

// offer is the body of the caller's INVITE.
const offer = "v=0\r\n"

func (c *caller) call() {
	raw := []byte(call{body: offer}.String())
	c.s.repeat(time.Hour, func() bool {
		if len(c.heard) > 0 {
			return false
		}
		c.s.deliver(c.peer, raw)
		return true
	})
	if c.cancelled > 0 {
		time.AfterFunc(c.cancelled, func() { c.s.locked(c.cancel) })
	}
}

func (c *caller) cancel() {
	if len(c.finals) > 0 || c.asked {
		return
	}
	if len(c.heard) == 0 { // RFC 3261 §9.1
		time.AfterFunc(100*time.Millisecond, func() { c.s.locked(c.cancel) })
		return
	}
	c.asked = true
	c.s.repeat(4*time.Second, func() bool {
		if c.confirmed {
			return false
		}
		c.s.deliver(c.peer, []byte(call{method: "CANCEL"}.String()))
		return true
	})
}

func (c *caller) take(m *sipmsg.Message) {
	status := m.Status()
	if _, method := m.CSeq(); method == "CANCEL" {
		if status != 200 {
			c.s.t.Errorf("CANCEL was answered %d", status)
		}
		c.confirmed = true
		return
	}
	if !slices.Contains(c.heard, status) {
		c.heard = append(c.heard, status)
	}
	if status < 200 || status >= 300 && slices.Contains(c.finals, "200") { // RFC 6026 §7.2
		return
	}
	if c.answered.IsZero() {
		c.answered = time.Now()
	}
	if what := fmt.Sprint(status); !slices.Contains(c.finals, what) {
		c.finals = append(c.finals, what)
	}
	branch := "" // that of the INVITE
	if status < 300 {
		branch = "z9hG4bKack" + m.ToTag()
	}
	c.s.deliver(c.peer, []byte(call{method: "ACK", branch: branch, toTag: m.ToTag()}.String()))
}

// act is one response of a phone, so long after the one before.
type act struct {
	after  time.Duration
	status int
}

// phone is a user agent server downstream. It forgets a call that it has
// refused with the ACK: then the same INVITE makes it ring anew.
type phone struct {
	s      *stage
	peer   Peer
	acts   []act
	calls  map[string]*ringing // by branch
	rings  int
	acked  bool   // the ACK of its 2xx came
	ended  string // how its last call ended
	cancel bool   // a CANCEL came
}

type ringing struct {
	invite  *sipmsg.Message
	last    []byte
	final   int
	stopped bool // nothing is repeated any more
}

func (p *phone) tag() string { return "tag-" + nameOf(p.peer) }

func (p *phone) take(m *sipmsg.Message) {
	via, _ := m.TopVia()
	c := p.calls[via.Branch()]
	switch m.Method() {
	case "INVITE":
		if string(m.Body()) != offer {
			p.s.t.Errorf("%s received the body %q", nameOf(p.peer), m.Body())
		}
		if c != nil {
			if c.last != nil && !c.stopped {
				p.s.deliver(p.peer, c.last)
			}
			return
		}
		p.rings++
		c = &ringing{invite: m}
		p.calls[via.Branch()] = c
		p.play(c, p.acts)
	case "CANCEL":
		if c == nil {
			p.s.deliver(p.peer, m.Response(481, "", p.tag()).Bytes())
			return
		}
		p.cancel = true
		p.s.deliver(p.peer, m.Response(200, "", p.tag()).Bytes())
		p.answer(c, 487)
	case "ACK":
		if c != nil && c.final >= 300 {
			c.stopped = true
			delete(p.calls, via.Branch())
			return
		}
		for _, c := range p.calls {
			if c.final/100 == 2 {
				c.stopped, p.acked = true, true
			}
		}
	}
}

func (p *phone) play(c *ringing, acts []act) {
	if len(acts) == 0 {
		return
	}
	time.AfterFunc(acts[0].after, func() {
		p.s.locked(func() {
			p.answer(c, acts[0].status)
			p.play(c, acts[1:])
		})
	})
}

func (p *phone) answer(c *ringing, status int) {
	if c.final != 0 {
		return
	}
	c.last = c.invite.Response(status, "", p.tag()).Bytes()
	if status < 200 {
		p.s.deliver(p.peer, c.last)
		return
	}
	c.final, p.ended = status, fmt.Sprint(status)
	p.s.repeat(4*time.Second, func() bool {
		if c.stopped {
			return false
		}
		p.s.deliver(p.peer, c.last)
		return true
	})
}

// tale is a call as it shall end, whoever dies.
type tale struct {
	name   string
	groups [][]Peer
	acts   map[Peer][]act
	cancel time.Duration // the caller gives up
	want   string        // final responses that the caller hears
	ends   map[Peer]string
	within [2]time.Duration // when it hears the first one; zero: any time
}

// play performs a tale and returns the number of steps that the layers took.
func play(t *testing.T, tl tale, s *stage) int {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s.t, s.start = t, time.Now()
		s.store = map[string][]byte{}
		s.phones = map[Peer]*phone{}
		s.caller = &caller{s: s, peer: alice, cancelled: tl.cancel}
		for _, g := range tl.groups {
			for _, p := range g {
				s.phones[p] = &phone{s: s, peer: p, acts: tl.acts[p], calls: map[string]*ringing{}}
			}
		}
		s.groups = tl.groups
		s.locked(func() {
			s.born()
			s.caller.call()
		})
		time.Sleep(30 * time.Minute)
		synctest.Wait()
		s.locked(func() { s.judge(tl) })
		if t.Failed() {
			t.Logf("dies after steps %v, lossy %v:\n%s", s.dieAt, s.lossy, strings.Join(s.log, "\n"))
		}
	})
	return s.steps
}

func (s *stage) judge(tl tale) {
	if got := strings.Join(s.caller.finals, " "); got != tl.want {
		s.t.Errorf("the caller heard %q, want %q", got, tl.want)
	}
	if took := s.caller.answered.Sub(s.start); tl.within[1] > 0 && (took < tl.within[0] || took > tl.within[1]) {
		s.t.Errorf("it was over after %v, want %v", took, tl.within)
	}
	if s.caller.asked && !s.caller.confirmed {
		s.t.Error("the CANCEL was not answered")
	}
	for peer, p := range s.phones {
		if p.rings > 1 {
			s.t.Errorf("%s rang %d times", nameOf(peer), p.rings)
		}
		if p.ended != tl.ends[peer] {
			s.t.Errorf("the call ended with %q at %s, want %q", p.ended, nameOf(peer), tl.ends[peer])
		}
		for _, c := range p.calls {
			if !c.stopped {
				s.t.Errorf("%s still repeats its %d", nameOf(peer), c.final)
			}
		}
	}
	if servers, clients := s.layer.Len(); servers+clients+s.layer.Pending() != 0 {
		s.t.Errorf("left at the end: %d servers, %d clients, %d pending", servers, clients, s.layer.Pending())
	}
	if len(s.store) != 0 {
		s.t.Errorf("%d records left at the end", len(s.store))
	}
	if s.timers != 0 {
		s.t.Errorf("%d timers left at the end", s.timers)
	}
}
