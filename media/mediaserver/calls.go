package mediaserver

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/media/mediaserver/ivr"
)

const closing = "the server is closing"

// refusalMemory is how long a call that was refused at the limit is reported.
const refusalMemory = 10 * time.Minute

// calls is the table of a server's calls. It is safe for concurrent use.
type calls struct {
	limit    int
	log      *slog.Logger
	warnBusy rate.Sometimes
	empty    chan struct{} // closed when the table is closed and empty

	mu       sync.Mutex
	closed   bool
	reserved int                       // also the calls that are not answered yet
	sessions map[string][]*ivr.Session // by Call-ID
	refused  time.Time                 // the last call, at the limit
}

func newCalls(limit int, log *slog.Logger) *calls {
	return &calls{limit: limit, log: log, warnBusy: rate.Sometimes{Interval: time.Minute}, empty: make(chan struct{}), sessions: map[string][]*ivr.Session{}}
}

// reserve counts a call, or returns the status that refuses it. Recordings that wait for a full
// store leave room for the owners who call to delete messages.
func (t *calls) reserve() (status int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
		return 503
	case t.reserved >= t.limit && t.reserved >= t.limit+min(t.ended(), t.limit):
		t.warnBusy.Do(func() { t.log.Warn("the media server refuses calls: it is at its limit", "calls", t.reserved) })
		t.refused = time.Now()
		return 486
	}
	t.reserved++
	return 0
}

func (t *calls) ended() (n int) {
	for _, sessions := range t.sessions {
		for _, s := range sessions {
			if (ivr.Call{Line: s}).Ended() {
				n++
			}
		}
	}
	return n
}

// inherit is reserve and add without a limit, before the table is shared.
func (t *calls) inherit(s *ivr.Session) {
	t.reserved++
	t.add(s)
}

// add follows reserve.
func (t *calls) add(s *ivr.Session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	id := s.ID().CallID
	if t.sessions[id] = append(t.sessions[id], s); t.closed {
		s.Hangup(closing)
	}
}

// release undoes reserve, and add unless s is nil.
func (t *calls) release(s *ivr.Session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s != nil {
		id := s.ID().CallID
		if t.sessions[id] = slices.DeleteFunc(t.sessions[id], func(other *ivr.Session) bool { return other == s }); len(t.sessions[id]) == 0 {
			delete(t.sessions, id)
		}
	}
	if t.reserved--; t.closed && t.reserved == 0 {
		close(t.empty)
	}
}

func (t *calls) with(callID string) []*ivr.Session {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.sessions[callID])
}

func (t *calls) contains(match func(*ivr.Session) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, sessions := range t.sessions {
		if slices.ContainsFunc(sessions, match) {
			return true
		}
	}
	return false
}

func (t *calls) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reserved
}

func (t *calls) refusedLately() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.refused.IsZero() && time.Since(t.refused) < refusalMemory
}

// close ends all calls and takes no more. The channel is closed when all are released.
func (t *calls) close() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed && t.reserved == 0 {
		close(t.empty)
	}
	t.closed = true
	for _, sessions := range t.sessions {
		for _, s := range sessions {
			s.Hangup(closing)
		}
	}
	return t.empty
}
