package trace

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// Limits of the messages that are retained of failed requests.
const (
	retainedMB     = 2
	retainQueue    = 32  // calls that wait to be copied; further ones are skipped
	retainMessages = 200 // of one call
	retainBytes    = 256 << 10
)

// Each copy searches the whole trace. The pause before the next one grows with the time that took,
// or calls that fail in an overload would make it worse.
const (
	retainInterval    = 250 * time.Millisecond
	maxRetainInterval = 5 * time.Second
	pausePerSearch    = 20
)

type finder interface {
	Find(Query) (found []Message, more bool)
}

// Retained copies the messages of failed requests out of the trace, where successful calls
// soon overwrite them. It is safe for concurrent use.
type Retained struct {
	from finder
	log  *Log

	mu    sync.Mutex
	queue []string      // Call-IDs
	busy  bool          // a timer or a copy runs
	took  time.Duration // the last copy
}

// NewRetained returns what retains messages of a log.
func NewRetained(from *Log) *Retained { return &Retained{from: from, log: New(retainedMB)} }

// Add has a call copied soon, when its response and the ACK have been traced.
func (r *Retained) Add(callID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if callID == "" || len(r.queue) >= retainQueue || slices.Contains(r.queue, callID) {
		return
	}
	r.queue = append(r.queue, strings.Clone(callID))
	r.schedule()
}

// schedule starts the timer for the next copy, if one is due. mu is held.
func (r *Retained) schedule() {
	if !r.busy && len(r.queue) > 0 {
		r.busy = true
		time.AfterFunc(min(max(pausePerSearch*r.took, retainInterval), maxRetainInterval), r.copyNext)
	}
}

func (r *Retained) copyNext() {
	r.mu.Lock()
	callID := r.queue[0]
	r.queue = slices.Delete(r.queue, 0, 1)
	r.mu.Unlock()
	began := time.Now()
	r.copyCall(callID)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.busy, r.took = false, time.Since(began)
	r.schedule()
}

func (r *Retained) copyCall(callID string) {
	q := Query{CallID: callID, Limit: retainMessages, Bytes: retainBytes}
	var copied time.Time // of an earlier failure with this Call-ID
	if have, _ := r.log.Find(q); len(have) > 0 {
		copied = slices.MaxFunc(have, byTime).At
	}
	found, _ := r.from.Find(q)
	for _, m := range found {
		if m.At.After(copied) {
			r.log.Add(&m)
		}
	}
}

func byTime(a, b Message) int { return a.At.Compare(b.At) }

// Find is Log.Find on the trace, with the retained messages that it has lost.
func (r *Retained) Find(q Query) (found []Message, more bool) {
	if found, more = r.from.Find(q); more {
		return found, true
	}
	older, more := r.log.Find(q)
	if len(found) > 0 {
		oldest := slices.MinFunc(found, byTime).At
		older = slices.DeleteFunc(older, func(m Message) bool { return !m.At.Before(oldest) })
	}
	found = append(older, found...)
	size := 0
	for i, m := range slices.Backward(found) {
		if size += len(m.Raw); size > q.Bytes || len(found)-i > q.Limit {
			return found[i+1:], true
		}
	}
	return found, more
}
