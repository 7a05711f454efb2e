package webcall

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"
	"time"

	"bellwether/cscf/report/cdr"
)

const (
	// visitorBytes is what one visitor may add to a node's files in a day: that much of
	// messages, and that much of missed calls.
	visitorBytes = 128 << 10
	// minEntryBytes is what the shortest entry counts.
	minEntryBytes = 1 << 10
)

// quota keeps one visitor from using up the node's daily limit of missed calls and messages. It
// remembers only what the node has accepted, so that limit bounds it. The zero value is empty.
type quota struct {
	mu     sync.Mutex
	day    time.Time
	spent  map[[sha256.Size]byte]spending // by visitor
	writes map[string]*messageWrite       // by the entry's ID
	tokens map[[sha256.Size]byte]string   // the ID of the entry for which a jti was used
}

// spending is a visitor's, in one day.
type spending struct {
	callBytes, messageBytes int
	minute                  time.Time
	messages                int // since minute
}

// messageWrite is the outcome of storing a message, which its retries share.
type messageWrite struct {
	began time.Time
	ended chan struct{}
	err   error // set before ended is closed
}

func (w *messageWrite) end(err error) {
	w.err = err
	close(w.ended)
}

func (w *messageWrite) failed() bool {
	select {
	case <-w.ended:
		return w.err != nil
	default:
		return false
	}
}

func costOf(m cdr.Missed) int {
	line, _ := m.Line() // keepMissed has the error
	return max(len(line), minEntryBytes)
}

// turn begins a new day, by UTC as the files do.
func (q *quota) turn(now time.Time) {
	day := now.Truncate(24 * time.Hour)
	if day.Equal(q.day) {
		return
	}
	if q.writes == nil {
		q.writes, q.tokens = map[string]*messageWrite{}, map[[sha256.Size]byte]string{}
	}
	q.day, q.spent = day, map[[sha256.Size]byte]spending{}
	maps.DeleteFunc(q.writes, func(_ string, w *messageWrite) bool { return now.Sub(w.began) > maxVisitorLifetime+2*clockSkew })
	maps.DeleteFunc(q.tokens, func(_ [sha256.Size]byte, id string) bool { return q.writes[id] == nil })
}

// takeCall counts a missed call, unless the visitor has had too many.
func (q *quota) takeCall(cfg Config, now time.Time, visitor string, m cdr.Missed) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.turn(now)
	key := sha256.Sum256([]byte(visitor))
	s := q.spent[key]
	if s.callBytes += costOf(m); cfg.VisitorRate > 0 && s.callBytes > visitorBytes {
		return false
	}
	q.spent[key] = s
	return true
}

// takeMessage counts a message at its time, and returns a fresh write that the caller must end. A
// retry costs nothing, and gets the first write. unable is why the node takes no new message, or nil.
func (q *quota) takeMessage(cfg Config, m admittedMessage, unable error) (w *messageWrite, fresh bool, r *refusal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now, id := m.Entry.Time, m.Entry.ID
	q.turn(now)
	if w := q.writes[id]; w != nil && !w.failed() {
		return w, false, nil
	}
	key, token := sha256.Sum256([]byte(m.Visitor)), sha256.Sum256([]byte(m.Token))
	s := q.spent[key]
	if now.Sub(s.minute) >= time.Minute {
		s.minute, s.messages = now, 0
	}
	s.messages, s.messageBytes = s.messages+1, s.messageBytes+costOf(m.Entry)
	until := func(end time.Time) uint32 { return uint32(end.Sub(now).Seconds()) + 1 }
	switch usedFor, used := q.tokens[token]; {
	case unable != nil:
		return nil, false, notKept(unable)
	case used && usedFor != id:
		return nil, false, refuse(401, "the visitor token was used already")
	case cfg.VisitorRate == 0:
	case s.messageBytes > visitorBytes:
		return nil, false, &refusal{429, fmt.Sprintf("a visitor may leave %d kB of messages a day", visitorBytes>>10), until(q.day.Add(24 * time.Hour))}
	case s.messages > cfg.VisitorRate:
		return nil, false, &refusal{429, fmt.Sprintf("a visitor may leave %d messages a minute", cfg.VisitorRate), until(s.minute.Add(time.Minute))}
	}
	if m.Token != "" {
		q.tokens[token] = id
	}
	w = &messageWrite{began: now, ended: make(chan struct{})}
	q.spent[key], q.writes[id] = s, w
	return w, true, nil
}
