package pcscf

import (
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// comesBackWithin is how long a phone whose connection broke is given to make
// another one and register over it (RFC 5626 §4.5).
const comesBackWithin = 5 * time.Second

// reconnectsWithin replaces it where the cluster has lost the connection: pjsua waits up to 10 s.
const reconnectsWithin = 12 * time.Second

// patience is how long a request waits for a phone whose flow is gone. Inside a dialog
// it has nowhere else to go. Outside, the user's next phone is to ring at once, unless
// this one is back already, or has no other flow and it may be we who broke this one.
func (c *CSCF) patience(m *sipmsg.Message, noQueue bool, b *binding, gone sipmsg.Flow) time.Duration {
	only := !noQueue && c.table.sibling(b, []sipmsg.Flow{b.Flow}, time.Now()) == nil
	stale := b.Flow.Conn != 0 && c.cfg.Bound != nil && c.cfg.Bound(b.Flow)
	switch {
	case m.ToTag() != "" && (m.Method() == "BYE" || m.Method() == "OPTIONS"): // one is stored, the other repeated
	case stale && only:
		return reconnectsWithin
	case m.ToTag() != "", c.table.latest(b).Flow != b.Flow:
	case c.core.State().Displaced(gone.Local.Addr(), gone.Node) && only:
	default:
		return 0
	}
	return comesBackWithin
}

// search is what was tried for one request. At first all is tried anew each second: the
// node to which an address moves cannot dial from it at once.
type search struct {
	began, round time.Time
	tried        []sipmsg.Flow
}

// failed notes a flow, and returns all that are not to be tried now.
func (s *search) failed(flow sipmsg.Flow, now time.Time) []sipmsg.Flow {
	if s.began.IsZero() {
		s.began = now
	}
	if now.Sub(s.round) >= time.Second && now.Sub(s.began) < comesBackWithin {
		s.round, s.tried = now, nil
	}
	if !slices.Contains(s.tried, flow) {
		s.tried = append(s.tried, flow)
	}
	return s.tried
}

// lookFor has a binding lead where its phone may be, which is at none of the flows
// tried: to its contact, then inside a dialog to its other flows. In the end it leads
// to its own flow again, whose replacement is told to those who wait.
func (c *CSCF) lookFor(m *sipmsg.Message, b *binding, tried []sipmsg.Flow) {
	c.askSuccessor(b, nil)
	if !slices.Contains(tried, c.table.reach(b)) {
		return
	}
	uris := []string{m.RequestURI()}
	if m.ToTag() != "" { // there some phones name the port of their connection, where nobody listens
		uris = append(uris, b.Contacts...)
	}
	for _, uri := range uris {
		if contact, ok := reconnect(m, uri, b.Flow); ok && !slices.Contains(tried, contact) {
			c.table.detour(b, contact)
			return
		}
	}
	to := b.Flow
	if next := c.table.sibling(b, tried, time.Now()); next != nil && m.ToTag() != "" {
		to = next.Flow
	}
	c.table.detour(b, to)
}

// askSuccessor finds the flow of a phone whose user has moved to another P-CSCF, as
// from one that is drained: it registers there, and its dialogs still lead here. It
// reports whether anybody is asked; then done, unless nil, is called on any
// goroutine when the binding is what could be learnt.
func (c *CSCF) askSuccessor(b *binding, done func()) bool {
	g, ok := c.core.State().Assignment(state.PCSCF, b.AOR)
	if !ok || g == c.cfg.Group {
		return false
	}
	first, ok := c.asked.join(b.ID, done)
	if first {
		key := keyOf(b.ID)
		c.core.Contacts(g, key, func(raw []byte, _ error) { // whoever still waits asks again
			if there, err := decodeBinding(new(binding), ha.Record{Key: key, Value: raw}); err == nil {
				c.table.left(there)
			}
			c.asked.end(b.ID)
		})
	}
	return ok
}

// What may be under way to other P-CSCFs, whoever sends what with the token of a binding.
const (
	maxQuestions = 1024
	maxWaiters   = 16 // for one of them
)

// questions are those under way, one for a binding, with who waits for each.
type questions struct {
	mu      sync.Mutex
	waiting map[uint64][]func()
}

// join has done, unless nil, wait for the question about a binding, which the first
// one has to ask. ok is false if there is no room.
func (q *questions) join(id uint64, done func()) (first, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiters, asked := q.waiting[id]
	if len(waiters) >= maxWaiters || !asked && len(q.waiting) >= maxQuestions {
		return false, false
	}
	if done != nil {
		waiters = append(waiters, done)
	}
	q.waiting[id] = waiters
	return !asked, true
}

func (q *questions) end(id uint64) {
	q.mu.Lock()
	waiters := q.waiting[id]
	delete(q.waiting, id)
	q.mu.Unlock()
	for _, done := range waiters {
		done()
	}
}

// Contacts is what the P-CSCF of another group needs to go on with the dialogs of a
// phone that has moved here: the record of its binding; nil if it is not registered.
func (c *CSCF) Contacts(key string) ([]byte, error) {
	id, err := idOfKey(key)
	if err != nil {
		return nil, err
	}
	if b := c.table.binding(id); b != nil && !b.Gone {
		return b.pack().Bytes(), nil
	}
	return nil, nil
}
