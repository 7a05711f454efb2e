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
	retainQueue    = 32                     // calls that wait to be copied; further ones are skipped
	retainInterval = 250 * time.Millisecond // between two copies: each searches the whole trace
	retainMessages = 200                    // of one call
	retainBytes    = 256 << 10
)

// Retained copies the messages of failed requests out of the trace, where successful calls
// soon overwrite them. It is safe for concurrent use.
type Retained struct {
	from, log *Log

	mu    sync.Mutex
	queue []string // Call-IDs; a timer runs while there are any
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
	if r.queue = append(r.queue, strings.Clone(callID)); len(r.queue) == 1 {
		time.AfterFunc(retainInterval, r.copyNext)
	}
}

func (r *Retained) copyNext() {
	r.mu.Lock()
	q := Query{CallID: r.queue[0], Limit: retainMessages, Bytes: retainBytes}
	if r.queue = slices.Delete(r.queue, 0, 1); len(r.queue) > 0 {
		time.AfterFunc(retainInterval, r.copyNext)
	}
	r.mu.Unlock()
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
