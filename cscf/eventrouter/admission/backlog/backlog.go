// Package backlog admits whole registrations, from the first REGISTER to the result, and has the
// others wait. So it does with the subscriptions that follow them. Fronts and PNs use it, for
// every transport.
//
// A request in progress has a place in a window, whose size follows the delay behind it. The
// others wait in four queues: emergency registrations and late answers to challenges, registered
// phones, new phones, and subscriptions. In each, senders take turns.
//
// It sends nothing and verifies nothing; its owner tells it the responses.
//
// Invariants: memory is bounded by MaxBytes; no request waits for longer than MaxWait and a
// second, while the owner is ready; no sender fills the window; no queue gets all
// places that come free while a later one waits; new phones and subscriptions leave a quarter of
// the window to the others.
//
// Failure mode: a request whose response is lost keeps its place for 4 s. Senders with forged
// addresses count as many, and take their turns.
package backlog

import (
	"bytes"
	"context"
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
)

const (
	// MaxWait leaves a quarter of Timer F (RFC 3261 §17.1.2.2) to the registration.
	MaxWait = 24 * time.Second
	// MaxBytes is what the queues hold together.
	MaxBytes = urgentBytes + 2*queueBytes + subscriptionBytes

	urgentBytes       = 4 << 20
	queueBytes        = 30 << 20
	subscriptionBytes = 16 << 20

	responseWithin = 4 * time.Second        // or the place goes to the next phone
	answerWithin   = 250 * time.Millisecond // the same after a challenge
	// maxRequests is how many requests one place lets pass, retransmissions included.
	maxRequests = 8
	// maxEmergencySize is the size, in bytes, up to which a REGISTER can be urgent by its own word.
	maxEmergencySize = 4 << 10
	// maxInterrupted bounds each of two generations of Backlog.interrupted.
	maxInterrupted = 1 << 15

	// period is that of Run. What is admitted together shares its wake-ups and disk syncs.
	period = 25 * time.Millisecond
)

// Takes reports whether a request is for a Backlog: a REGISTER, or the initial SUBSCRIBE of a
// registered phone.
func Takes(m *sipmsg.Message, registered bool) bool {
	return m.Method() == "REGISTER" || registered && m.Method() == "SUBSCRIBE" && m.ToTag() == ""
}

// Request is one that a Backlog takes, with what its owner needs to go on with it.
type Request[T any] struct {
	Raw  []byte
	Flow sipmsg.Flow
	// Expires is the end of the registration that Flow has; zero: it has none.
	Expires time.Time
	// Limited says that it is a stranger's, and needs the budget of New.
	Limited bool
	Owner   T
}

// Verdict says what becomes of a request.
type Verdict uint8

// The verdicts.
const (
	Admitted Verdict = iota // the owner goes on with it
	Waits                   // Run hands it back
	Full                    // there is no room for its sender; the owner refuses it
)

// Backlog is safe for concurrent use.
type Backlog[T any] struct {
	budget func(now time.Time) bool
	seed   maphash.Seed
	wake   chan struct{} // capacity 1

	// For a look without the lock.
	length   atomic.Int64 // of waiting
	anyPlace atomic.Bool

	mu      sync.Mutex
	window  window
	places  map[uint64]place       // by key
	used    [classes]int           // those of them by class
	held    map[netip.AddrPort]int // and by sender
	queues  [classes]queue[T]
	waiting map[uint64]struct{} // by hash, for retransmissions
	swept   time.Time
	stats   Stats

	// interrupted are registrations that have lost their place before their result, in two
	// generations, and whether after a challenge. Their next REGISTER goes first.
	interrupted [2]map[uint64]bool
	rotated     time.Time
}

// class is a queue; see share.
type class uint8

const (
	urgent class = iota
	registered
	subscription
	newcomer
	classes
)

// eighthsOfSender is how much of the window a sender may have, for its request of a class to pass.
var eighthsOfSender = [classes]int{urgent: 5, registered: 4, subscription: 2, newcomer: 4}

// place is that of a registration in progress.
type place struct {
	sender   netip.AddrPort
	class    class
	requests uint8     // that it has let pass
	cseq     uint32    // of the last one
	sent     time.Time // when that passed; zero: it was challenged
	until    time.Time
}

// New returns an empty Backlog. Nothing leaves its queues without Run. budget spends one of the
// registrations that strangers may begin, if one is left; it must not use the Backlog.
func New[T any](budget func(now time.Time) bool) *Backlog[T] {
	b := &Backlog[T]{budget: budget, seed: maphash.MakeSeed(), wake: make(chan struct{}, 1), places: map[uint64]place{}, held: map[netip.AddrPort]int{}}
	b.window.reset(time.Now())
	for c, limit := range [classes]int{urgent: urgentBytes, registered: queueBytes, subscription: subscriptionBytes, newcomer: queueBytes} {
		b.queues[c].limit = limit
	}
	return b
}

// key names a registration. It has no port, since IPsec changes that after the challenge.
func (b *Backlog[T]) key(m *sipmsg.Message, flow sipmsg.Flow) uint64 {
	return maphash.String(b.seed, m.CallID()) ^ maphash.Comparable(b.seed, flow.Remote.Addr())
}

func (b *Backlog[T]) hash(raw []byte, flow sipmsg.Flow) uint64 {
	return maphash.Bytes(b.seed, raw) ^ maphash.Comparable(b.seed, flow)
}

// Crowded reports whether so many requests wait that most datagrams are their retransmissions.
func (b *Backlog[T]) Crowded() bool { return b.length.Load() > maxWindow }

// Repeats reports whether a datagram is the retransmission of a request that waits.
func (b *Backlog[T]) Repeats(raw []byte, flow sipmsg.Flow) bool {
	if b.length.Load() == 0 || !bytes.HasPrefix(raw, []byte("REGISTER ")) && !bytes.HasPrefix(raw, []byte("SUBSCRIBE ")) {
		return false
	}
	hash := b.hash(raw, flow)
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.waiting[hash]
	return ok
}

// Offer decides about a request, which m has parsed. It copies r.Raw if the request waits.
func (b *Backlog[T]) Offer(m *sipmsg.Message, r Request[T], now time.Time) Verdict {
	w := waiter[T]{Request: r, sender: senderOf(r), key: b.key(m, r.Flow), since: now, due: now.Add(MaxWait)}
	w.cseq, _ = m.CSeq()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.goesOn(w.key, w.cseq, now) {
		return Admitted
	}
	c := b.classify(m, &w, now)
	if len(b.waiting) == 0 {
		if b.expire(now); b.admit(c, &w, now) == taken {
			return Admitted
		}
	}
	w.hash = b.hash(r.Raw, r.Flow)
	if _, ok := b.waiting[w.hash]; ok {
		return Waits
	}
	queued := b.queues[c].push(w)
	if !queued && c == urgent { // anybody can fill that queue
		c, w.due = ordinary(r.Expires, now)
		queued = b.queues[c].push(w)
	}
	if !queued {
		b.stats.Refused++
		return Full
	}
	if b.waiting == nil {
		b.waiting = map[uint64]struct{}{}
	}
	b.waiting[w.hash] = struct{}{}
	b.stats.Delayed++
	b.length.Add(1)
	select {
	case b.wake <- struct{}{}:
	default:
	}
	return Waits
}

// goesOn lets a request pass on the place that an earlier one of its Call-ID has.
func (b *Backlog[T]) goesOn(key uint64, cseq uint32, now time.Time) bool {
	p, ok := b.places[key]
	if !ok || p.requests == maxRequests {
		return false
	}
	if p.requests++; p.cseq != cseq {
		p.cseq, p.sent, p.until = cseq, now, now.Add(responseWithin)
	}
	b.places[key] = p
	return true
}

// classify finds a request's queue and deadline.
func (b *Backlog[T]) classify(m *sipmsg.Message, w *waiter[T], now time.Time) (c class) {
	if m.Method() == "SUBSCRIBE" {
		return subscription
	}
	c, w.due = ordinary(w.Expires, now)
	for _, generation := range b.interrupted {
		challenged, ok := generation[w.key]
		if delete(generation, w.key); challenged {
			c, w.Limited = urgent, false
		} else if ok {
			w.due = now
		}
	}
	for contact := range m.Elements(sipmsg.Contact) {
		if a, err := sipmsg.ParseNameAddr(contact); err == nil && registration.EmergencyURI(a.URI) && len(w.Raw) <= maxEmergencySize {
			c, w.due = urgent, now
		}
	}
	return c
}

// ordinary returns queue and deadline of a REGISTER over a flow whose registration ends at a time.
func ordinary(expires, now time.Time) (class, time.Time) {
	switch due := now.Add(MaxWait); {
	case expires.IsZero():
		return newcomer, due
	case expires.Before(due):
		return registered, expires
	default:
		return registered, due
	}
}

// senderOf is the flow of a registered phone, and else an IPv4 address or an IPv6 /64.
func senderOf[T any](r Request[T]) netip.AddrPort {
	host := r.Flow.Remote.Addr()
	if !r.Expires.IsZero() {
		return r.Flow.Remote
	}
	if host.Is6() {
		network, _ := host.Prefix(64) // it has that many bits
		host = network.Addr()
	}
	return netip.AddrPortFrom(host, 0)
}

// admit gives a request a place, if there is one for its class and its sender.
func (b *Backlog[T]) admit(c class, w *waiter[T], now time.Time) outcome {
	_, has := b.places[w.key]
	switch size := b.window.size; {
	case len(b.places) >= size, c > registered && b.used[subscription]+b.used[newcomer] >= size-size/4, c == subscription && b.used[c] >= size/2:
		b.window.filled = true
		return closed
	case b.held[w.sender] >= size*eighthsOfSender[c]/8:
		b.window.filled = true
		return skipped
	case has:
		return skipped
	}
	if w.Limited {
		if paid := b.budget(now); !paid && c == newcomer {
			return closed
		} else if !paid {
			return skipped
		}
	}
	b.used[c]++
	b.places[w.key] = place{sender: w.sender, class: c, requests: 1, cseq: w.cseq, sent: now, until: now.Add(responseWithin)}
	b.held[w.sender]++
	b.anyPlace.Store(true)
	b.window.used(len(b.places), now)
	return taken
}

func (b *Backlog[T]) free(key uint64) {
	p := b.places[key]
	b.used[p.class]--
	if b.held[p.sender]--; b.held[p.sender] == 0 {
		delete(b.held, p.sender)
	}
	delete(b.places, key)
	b.anyPlace.Store(len(b.places) > 0)
}

// interrupt frees a place before the registration's result.
func (b *Backlog[T]) interrupt(key uint64, now time.Time) {
	challenged := b.places[key].sent.IsZero()
	b.free(key)
	if len(b.interrupted[0]) >= maxInterrupted || now.Sub(b.rotated) > MaxWait || b.interrupted[0] == nil {
		b.interrupted, b.rotated = [2]map[uint64]bool{{}, b.interrupted[0]}, now
	}
	b.interrupted[0][key] = challenged
}

// expire frees the places whose time is over.
func (b *Backlog[T]) expire(now time.Time) {
	for key, p := range b.places {
		if now.After(p.until) {
			b.interrupt(key, now)
		}
	}
}

// Sent takes any message that leaves for a flow. A final response frees the place of its request,
// except for a challenge.
func (b *Backlog[T]) Sent(raw []byte, flow sipmsg.Flow) {
	if !b.anyPlace.Load() || !bytes.HasPrefix(raw, []byte("SIP/2.0 ")) {
		return
	}
	m, err := sipmsg.Parse(raw)
	if err != nil {
		return
	}
	cseq, _ := m.CSeq()
	key, now := b.key(m, flow), time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	p, ok := b.places[key]
	if !ok || cseq != p.cseq || m.Status() < 200 || p.sent.IsZero() {
		return
	}
	b.window.measure(now.Sub(p.sent), now)
	if m.Status() != 401 && m.Status() != 407 {
		b.free(key)
		return
	}
	p.sent, p.until = time.Time{}, now.Add(answerWithin)
	b.places[key] = p
}

// Lost frees the place of a request that its owner has dropped, if it has one.
func (b *Backlog[T]) Lost(m *sipmsg.Message, flow sipmsg.Flow) {
	key := b.key(m, flow)
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.places[key]; ok {
		b.interrupt(key, time.Now())
	}
}

// Congested tells that calls are being refused, so that the window shrinks.
func (b *Backlog[T]) Congested() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.window.congested = true
}

// Run serves the queues until ctx ends, whenever the owner is ready. handle goes on with the
// requests that are admitted, and refuses those that have waited for too long.
func (b *Backlog[T]) Run(ctx context.Context, ready func() bool, handle func(admitted, overdue []Request[T])) {
	for {
		wake, tick := b.wake, (<-chan time.Time)(nil)
		if b.length.Load() > 0 {
			wake, tick = nil, cadence.After(period)
		}
		select {
		case <-ctx.Done():
			return
		case <-wake:
			continue
		case <-tick:
		}
		if !ready() {
			continue
		}
		if admitted, overdue := b.next(time.Now()); len(admitted)+len(overdue) > 0 {
			handle(admitted, overdue)
		}
	}
}

// next takes from the queues what has room now, and what has waited for too long.
func (b *Backlog[T]) next(now time.Time) (admitted, overdue []Request[T]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Sub(b.swept) >= time.Second {
		b.swept = now
		for c := range b.queues {
			for _, w := range b.queues[c].removeOlder(now.Add(-MaxWait)) {
				delete(b.waiting, w.hash)
				overdue = append(overdue, w.Request)
				b.stats.Refused++
			}
		}
	}
	b.expire(now)
	admitted = b.share(now)
	if len(b.waiting) == 0 {
		b.waiting = nil // a map does not shrink
	}
	b.length.Store(int64(len(b.waiting)))
	return admitted, overdue
}

// share gives the free places to requests that wait. It does so for several at a time, since
// single ones would all go to the first queue.
func (b *Backlog[T]) share(now time.Time) (admitted []Request[T]) {
	room := func() int { return b.window.size - len(b.places) }
	if room() < b.window.size/8 {
		b.window.filled = true
		return nil
	}
	serve := func(c class, turn, most int) {
		b.queues[c].serve(turn, most, now.Add(MaxWait), func(w *waiter[T]) outcome {
			result := b.admit(c, w, now)
			if result == taken {
				delete(b.waiting, w.hash)
				admitted = append(admitted, w.Request)
			}
			return result
		})
	}
	for had := -1; len(admitted) > had; {
		had = len(admitted)
		for _, c := range []class{urgent, registered} {
			serve(c, max(1, room()/8), room()-room()/4)
		}
		serve(subscription, 1, 1-b.used[subscription])
		before := len(admitted)
		if serve(newcomer, 1, room()); len(admitted) == before {
			serve(subscription, 1, room())
		}
	}
	return admitted
}

// Stats are the figures of a Backlog.
type Stats struct {
	Waiting    int           // requests
	Bytes      int           // that they count for
	Longest    time.Duration // that one of them has waited so far
	InProgress int           // places in use
	Window     int           // how many of them there may be
	Delayed    uint64        // requests that had to wait, since the start
	Refused    uint64        // requests that found no room or waited for too long, since the start
}

// Stats returns the figures of now.
func (b *Backlog[T]) Stats(now time.Time) Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire(now)
	s := b.stats
	s.Waiting, s.InProgress, s.Window = len(b.waiting), len(b.places), b.window.size
	for c := range b.queues {
		s.Bytes += b.queues[c].bytes
		s.Longest = max(s.Longest, now.Sub(b.queues[c].oldest(now)))
	}
	return s
}
