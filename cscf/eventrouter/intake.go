package eventrouter

import "time"

// admitAnyway is after how long one event leaves the intake of a router that stays busy.
const admitAnyway = 50 * time.Millisecond

// intakeQuanta are the events of a class that leave the intake in its turn. One new call brings
// several requests that other workers have admitted.
var intakeQuanta = [NumClasses]int{ReRegister: 24, Invite: 6, Register: 6, Message: 2, Subscribe: 1}

// intake is where offered events of the classes from ReRegister on wait, before their shards,
// while Config.Window is full. So what is under way never queues behind more than that window.
type intake[E any] struct {
	queues  [NumClasses][]*activity[E]
	delays  [NumClasses]queueDelay
	byKey   map[uint64]*activity[E]
	events  int
	turn    Class
	deficit int
	last    time.Duration // when an activity left
}

// activity is the events of one key in the intake, in their order. It has none once it has left.
type activity[E any] struct {
	key   uint64
	items []item[E]
}

// windowFull reports whether as much is under way as may be.
func (r *Router[E]) windowFull() bool {
	return r.ready >= r.cfg.Window || r.cfg.Elsewhere != nil && r.ready+r.cfg.Elsewhere() >= r.cfg.Window
}

// accept puts an offered event into its shard or into the intake. It stays behind the earlier
// ones of its key: a more important one takes them along.
func (r *Router[E]) accept(key uint64, c Class, e E) {
	in := &r.intake
	a, waits := in.byKey[key]
	switch {
	case waits && c < ReRegister:
		r.admit(a)
		fallthrough
	case c < ReRegister, r.cfg.Window == 0, in.events == 0 && !r.windowFull():
		r.push(&r.shards[r.Shard(key)], c, e)
		return
	case !waits:
		if a = (&activity[E]{key: key}); in.events == 0 {
			in.last = r.now()
		}
		in.byKey[key], in.queues[c] = a, append(in.queues[c], a)
	}
	a.items = append(a.items, item[E]{event: e, at: int64(r.now()), class: c})
	in.events++
	r.fillWindow()
}

// admit moves an activity from the intake to its shard.
func (r *Router[E]) admit(a *activity[E]) {
	for _, it := range a.items {
		r.push(&r.shards[r.Shard(a.key)], it.class, it.event)
	}
	r.intake.events -= len(a.items)
	a.items = nil
	if delete(r.intake.byKey, a.key); r.intake.events == 0 {
		r.intake.queues, r.intake.delays = [NumClasses][]*activity[E]{}, [NumClasses]queueDelay{}
	}
}

// fillWindow admits what has room, by deficit round-robin over the classes.
func (r *Router[E]) fillWindow() {
	for in := &r.intake; in.events > 0; {
		now := r.now()
		if r.windowFull() && !r.draining && now-in.last < admitAnyway {
			return
		}
		for in.deficit == 0 || len(in.queues[in.turn]) == 0 {
			in.turn = (in.turn + 1) % NumClasses
			in.deficit = intakeQuanta[in.turn]
		}
		c, delay := in.turn, &in.delays[in.turn]
		a := in.queues[c][0]
		if in.queues[c][0], in.queues[c] = nil, in.queues[c][1:]; len(a.items) > 0 {
			in.deficit, in.last = in.deficit-1, now
			if delay.note(now-time.Duration(a.items[0].at), now); now < r.strict[c] && delay.mean > c.strictly() {
				r.strict[c] = now + StrictFor
			}
			r.admit(a)
		}
		if len(in.queues[c]) == 0 {
			*delay = queueDelay{}
		}
	}
}

// longestWait is that of the oldest event of a class in the intake.
func (r *Router[E]) longestWait(c Class) time.Duration {
	for _, a := range r.intake.queues[c] {
		if len(a.items) > 0 {
			return r.now() - time.Duration(a.items[0].at)
		}
	}
	return 0
}

// queueDelay is how long the events of a queue wait.
type queueDelay struct {
	mean time.Duration // smoothed
	slow time.Duration // since when that is above overloadAt; 0: it is not
}

// note takes the wait of an event whose turn it is.
func (d *queueDelay) note(waited, now time.Duration) {
	if d.mean += (waited - d.mean) / 16; d.mean <= overloadAt {
		d.slow = 0
	} else if d.slow == 0 {
		d.slow = now
	}
}

func (d *queueDelay) overloaded(now time.Duration) bool {
	return d.slow > 0 && now-d.slow >= overloadFor
}
