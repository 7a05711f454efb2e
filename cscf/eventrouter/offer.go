package eventrouter

import (
	"slices"
	"time"
)

// offer is an event that waits outside for room.
type offer[E any] struct {
	key   uint64
	shard *shard[E]
	class Class
	event E
	done  chan error // capacity 1: how it ended
}

func (o *offer[E]) settle(err error) { o.done <- err }

// Offer hands an event in, for readers of sockets and links: it never runs a
// handler. If the event's class has no room, it waits for some, at most wait,
// and then returns ErrShed. Heartbeat and Dialog never wait; they are refused
// only at the hard limit, with ErrHardLimit. Once Close has begun it returns
// ErrClosed.
func (r *Router[E]) Offer(key uint64, c Class, e E, wait time.Duration) error {
	return r.offer(key, c, e, wait, nil)
}

// OfferSparing is Offer without a wait, but an event that would be shed is taken if spare
// says so, up to half of Config.HardLimit. spare must not use the router.
func (r *Router[E]) OfferSparing(key uint64, c Class, e E, spare func() bool) error {
	return r.offer(key, c, e, 0, spare)
}

func (r *Router[E]) offer(key uint64, c Class, e E, wait time.Duration, spare func() bool) error {
	s, c := &r.shards[r.Shard(key)], c.valid()
	r.mu.Lock()
	if r.draining {
		r.mu.Unlock()
		return ErrClosed
	}
	r.stats.Offered[c]++
	switch {
	case r.admits(s, c), spare != nil && r.maySpare(s, c) && spare():
		if s.box.n >= r.cfg.Mailbox || r.queued >= r.limits[Emergency] {
			r.stats.Overflows++
		}
		r.accept(key, c, e)
		r.mu.Unlock()
		return nil
	case c.neverShed():
		r.stats.Shed[c]++
		r.mu.Unlock()
		return ErrHardLimit
	case wait <= 0:
		r.shed(c)
		r.mu.Unlock()
		return ErrShed
	}
	o := &offer[E]{key: key, shard: s, class: c, event: e, done: make(chan error, 1)}
	r.enqueue(o)
	r.mu.Unlock()

	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case err := <-o.done:
		return err
	case <-timer.C:
		return r.withdraw(o)
	}
}

// admits reports whether one more event of a class may wait in a shard.
func (r *Router[E]) admits(s *shard[E], c Class) bool {
	return r.hasRoom(c) && (c.neverShed() || s.box.n < r.cfg.Mailbox && !r.tooSlow(c))
}

// hasRoom reports whether a class is below its limit. The intake takes no room from those that pass it.
func (r *Router[E]) hasRoom(c Class) bool {
	if c < ReRegister {
		return r.queued < r.limits[c]
	}
	return r.queued+r.intake.events < r.limits[c]
}

// maySpare reports whether an event that would be shed can be taken, and run before it is repeated.
func (r *Router[E]) maySpare(s *shard[E], c Class) bool {
	return r.queued+r.intake.events < r.cfg.HardLimit/2 && s.box.n < r.cfg.Mailbox && r.longestWait(c) < patience[Invite]
}

// tooSlow reports whether events wait longer than one of a class is worth.
func (r *Router[E]) tooSlow(c Class) bool {
	return patience[c] > 0 && (r.queued > 0 && r.exceeds(&r.delay, c) || r.exceeds(&r.intake.delays[c], c))
}

func (r *Router[E]) exceeds(d *queueDelay, c Class) bool {
	if d.mean <= c.strictly() {
		return false
	}
	now := r.now()
	stands := c > ReRegister && now-d.slow > 2*patience[c]
	return now < r.strict[c] || d.overloaded(now) && (d.mean > patience[c] || stands)
}

// shed takes note of a refusal.
func (r *Router[E]) shed(c Class) {
	r.stats.Shed[c]++
	if r.tooSlow(c) {
		for ; c < NumClasses; c++ {
			r.strict[c] = r.now() + StrictFor
		}
	}
}

// Refusing returns the classes that Offer would shed now, whatever their key.
func (r *Router[E]) Refusing() (all Classes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := Emergency; c < NumClasses; c++ {
		if !r.hasRoom(c) || r.tooSlow(c) {
			all = all.With(c)
		}
	}
	return all
}

// maxLoss leaves something, by which a peer notices that it is over.
const maxLoss = 90

// strictLoss is the least while the delay is short only since events are refused.
const strictLoss = 20

// Loss returns by how many per cent peers should send less for the queue delay to
// become what is no overload: 0 to 90.
func (r *Router[E]) Loss() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	loss := 0
	if r.now() < r.strict[Subscribe] {
		loss = strictLoss
	}
	for _, d := range []queueDelay{r.delay, r.intake.delays[Invite], r.intake.delays[Message]} {
		if d.overloaded(r.now()) {
			loss = max(loss, min(maxLoss, int(100-100*overloadAt/d.mean)))
		}
	}
	return loss
}

// enqueue keeps the offers in the order in which they are to be served.
func (r *Router[E]) enqueue(o *offer[E]) {
	i := len(r.offers)
	for i > 0 && r.offers[i-1].class > o.class {
		i--
	}
	r.offers = slices.Insert(r.offers, i, o)
}

// withdraw ends an offer whose time is over, unless it was just served.
func (r *Router[E]) withdraw(o *offer[E]) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.offers, o)
	if i < 0 {
		return <-o.done
	}
	r.offers = slices.Delete(r.offers, i, i+1)
	r.shed(o.class)
	return ErrShed
}

// serveOffers gives room that has come free to those who wait for it.
func (r *Router[E]) serveOffers() {
	for i := 0; i < len(r.offers); {
		o := r.offers[i]
		if !r.admits(o.shard, o.class) {
			i++
			continue
		}
		r.offers = slices.Delete(r.offers, i, i+1)
		r.accept(o.key, o.class, o.event)
		o.settle(nil)
	}
}
