package backlog

import (
	"bytes"
	"container/heap"
	"net/netip"
	"slices"
	"time"
)

// overhead is what a request costs beside its bytes, if it is the only one of its sender.
const overhead = 600

// waiter is a request in a queue.
type waiter[T any] struct {
	Request[T]
	sender    netip.AddrPort
	key, hash uint64
	cseq      uint32
	since     time.Time
	due       time.Time // by when it should be served
}

func (w *waiter[T]) size() int { return len(w.Raw) + overhead }

// sender is one with requests in a queue.
type sender[T any] struct {
	waiters []*waiter[T] // the oldest first
	bytes   int
	due     time.Time
}

// queue is a fair queue: the sender with the earliest deadline is served, and gets a new one.
type queue[T any] struct {
	limit, bytes int
	byName       map[netip.AddrPort]*sender[T]
	senders      byDue[T]
}

// push adds a copy of a request. A sender may have as many bytes as are left for all others.
func (q *queue[T]) push(w waiter[T]) bool {
	s, known := q.byName[w.sender]
	if !known {
		s = &sender[T]{due: w.due}
	}
	if s.bytes+w.size() > q.limit-q.bytes {
		return false
	}
	w.Raw = bytes.Clone(w.Raw)
	s.waiters, s.bytes, q.bytes = append(s.waiters, &w), s.bytes+w.size(), q.bytes+w.size()
	if q.byName == nil {
		q.byName = map[netip.AddrPort]*sender[T]{}
	}
	if !known {
		q.byName[w.sender] = s
		heap.Push(&q.senders, s)
	}
	return true
}

// pop removes a sender's oldest request.
func (q *queue[T]) pop(s *sender[T]) *waiter[T] {
	w := s.waiters[0]
	s.waiters[0], s.waiters = nil, s.waiters[1:]
	s.bytes, q.bytes = s.bytes-w.size(), q.bytes-w.size()
	if len(s.waiters) == 0 {
		delete(q.byName, w.sender)
	}
	if q.bytes == 0 {
		q.byName = nil // a map does not shrink
	}
	return w
}

// outcome is what becomes of a request whose turn it is.
type outcome uint8

const (
	taken   outcome = iota
	skipped         // its sender has to wait
	closed          // all have to
)

// serve gives each sender at most one turn of so many requests, until most are taken. A sender
// that has more waits again, until again at the latest.
func (q *queue[T]) serve(turn, most int, again time.Time, take func(*waiter[T]) outcome) {
	var rest []*sender[T]
	for last := taken; last != closed && most > 0 && len(q.senders) > 0; {
		s := heap.Pop(&q.senders).(*sender[T])
		for range min(turn, most, len(s.waiters)) {
			if last = take(s.waiters[0]); last != taken {
				break
			}
			most, s.due = most-1, again
			if ends := q.pop(s).Expires; !ends.IsZero() && ends.Before(again) {
				s.due = ends
			}
		}
		if len(s.waiters) > 0 {
			rest = append(rest, s)
		}
	}
	for _, s := range rest {
		heap.Push(&q.senders, s)
	}
}

// removeOlder removes the requests that came before a time.
func (q *queue[T]) removeOlder(t time.Time) (removed []*waiter[T]) {
	q.senders = slices.DeleteFunc(q.senders, func(s *sender[T]) bool {
		for len(s.waiters) > 0 && s.waiters[0].since.Before(t) {
			removed = append(removed, q.pop(s))
		}
		return len(s.waiters) == 0
	})
	heap.Init(&q.senders)
	return removed
}

// oldest is when the oldest request came, or now.
func (q *queue[T]) oldest(now time.Time) time.Time {
	for _, s := range q.senders {
		if since := s.waiters[0].since; since.Before(now) {
			now = since
		}
	}
	return now
}

// byDue is a heap of senders.
type byDue[T any] []*sender[T]

func (h *byDue[T]) Len() int           { return len(*h) }
func (h *byDue[T]) Less(i, j int) bool { return (*h)[i].due.Before((*h)[j].due) }
func (h *byDue[T]) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *byDue[T]) Push(s any)         { *h = append(*h, s.(*sender[T])) }
func (h *byDue[T]) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return s
}
