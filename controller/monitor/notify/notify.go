// Package notify sends alarms out of a cluster or a PN: to a webhook and to syslog.
//
// A [Sender] is told each second which alarms there are ([Sender.See]) and sends
// one message when an alarm begins and one when it ends. Only the leader of the
// controllers speaks, so each is sent once; the others keep count, so that one
// who becomes the leader says only what is new. Where nobody leads for ten
// seconds, the first by name of the controllers that reach each other stands in.
// Around a change of leader, and between parts of a cluster that do not reach
// each other, a message may come twice.
//
// A node that reached nobody, and then finds a leader, was itself cut off: it withdraws what
// it could not send meanwhile.
//
// A suppressed alarm goes only to syslog, as a notice. It is raised again, for every
// target, if it stops being suppressed.
//
// It decides nothing about alarms. Failure modes: what cannot be sent is tried
// again with growing pauses for ten minutes, then dropped and logged; of more
// than 256 messages that wait, the oldest are dropped.
package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

const (
	maxWaiting = 256
	overlap    = 5 * time.Second  // in which the last leader may not have said what it saw
	standIn    = 10 * time.Second // without a leader until another one speaks
	moveWithin = time.Minute      // an alarm that moves is back at another node
	firstPause = time.Second
	lastPause  = time.Minute
	giveUp     = 10 * time.Minute
	sendWithin = 10 * time.Second
)

// Message is what is sent; the webhook gets it in JSON.
type Message struct {
	Event   string    `json:"event"` // "raised" or "ended"
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"` // that sends it
	At      time.Time `json:"at"`
	Alarm   api.Alarm `json:"alarm"`
}

// Target is where messages go.
type Target interface {
	Send(ctx context.Context, m Message) error
	String() string
}

// Sender sends alarms to targets. See and Run may be called at the same time.
type Sender struct {
	node   string
	log    *slog.Logger
	queues []*queue

	mu       sync.Mutex
	told     map[string]told // by key: what there was when somebody spoke last
	speaks   bool            // it was this node
	heard    time.Time       // when another one led last
	isolated *atomic.Bool    // while this node reaches nobody: see pending
	leadless time.Time       // since when nobody leads; zero: somebody does
}

// told is an alarm that was sent, by whoever spoke when it was first seen.
type told struct {
	api.Alarm
	seen time.Time
	last time.Time // when an alarm that moves was last seen
	own  bool      // this node sent it while nobody led: maybe nobody else knows of it
}

// New returns a sender of a node.
func New(node string, targets []Target, log *slog.Logger) *Sender {
	s := &Sender{node: node, log: log, told: map[string]told{}}
	for _, t := range targets {
		s.queues = append(s.queues, &queue{target: t, wake: make(chan struct{}, 1)})
	}
	return s
}

// See compares the alarms with those of the last time, and has what began or
// ended sent if the node speaks for the cluster. leader is the node that leads,
// "" for nobody; reached are the other controllers that this one reaches.
func (s *Sender) See(cluster string, alarms []api.Alarm, leader string, reached []string, now time.Time) {
	if len(s.queues) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if leader != "" && s.isolated != nil {
		s.isolated.Store(leader != s.node)
		s.isolated = nil
	} else if leader == "" && len(reached) == 0 && s.isolated == nil {
		s.isolated = new(atomic.Bool)
	}
	speaks := s.speaker(leader, reached, now)
	if leader == "" && !speaks {
		return // who speaks next says what began and ended meanwhile
	}
	begins := speaks && !s.speaks
	s.speaks = speaks
	next := make(map[string]told, len(alarms))
	for _, a := range alarms {
		a.Key = alarm.Key(a)
		d, _ := alarm.Find(a.Code)
		if d.Moves {
			t, known := s.told[d.Code]
			if !known {
				if t.Alarm = a; speaks {
					s.put(Message{Event: "raised", Cluster: cluster, Node: s.node, At: now, Alarm: a})
				}
			}
			t.last = now
			s.told[d.Code] = t
			continue
		}
		t, known := s.told[a.Key]
		if d.Updates && t.Text != a.Text {
			known = false
		}
		if known && !t.Suppressed && (speaks && !begins || now.Sub(t.seen) > overlap) {
			a.Suppressed = false // whoever was paged hears of its end
		}
		if known = known && t.Suppressed == a.Suppressed; !known {
			t.seen = now
		}
		// What began shortly before the last leader went it may not have told.
		late := begins && s.heard.Sub(t.seen) < overlap
		if speaks && (!known || late) {
			t.own = leader == ""
			s.put(Message{Event: "raised", Cluster: cluster, Node: s.node, At: now, Alarm: a})
		}
		t.Alarm = a
		next[a.Key] = t
	}
	for key, t := range s.told {
		if now.Sub(t.last) < moveWithin {
			next[key] = t
		} else if _, there := next[key]; !there && (speaks || t.own) {
			s.put(Message{Event: "ended", Cluster: cluster, Node: s.node, At: now, Alarm: t.Alarm})
		}
	}
	s.told = next
}

// speaker reports whether this node speaks for the cluster.
func (s *Sender) speaker(leader string, reached []string, now time.Time) bool {
	if leader != "" {
		s.leadless = time.Time{}
		if leader != s.node {
			s.heard = now
		}
		return leader == s.node
	}
	if s.leadless.IsZero() {
		s.leadless = now
	}
	return now.Sub(s.leadless) >= standIn && !slices.ContainsFunc(reached, func(other string) bool { return other < s.node })
}

func (s *Sender) put(m Message) {
	for _, q := range s.queues {
		if _, logs := q.target.(*Syslog); m.Alarm.Suppressed && !logs {
			continue
		}
		if dropped := q.put(pending{m, s.isolated}); dropped {
			s.log.Warn("alarm queue is full; dropped the oldest notification", "to", q.target.String())
		}
	}
}

// Run sends until ctx ends.
func (s *Sender) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, q := range s.queues {
		wg.Go(func() { q.run(ctx, s.log) })
	}
	wg.Wait()
}

// queue holds what waits for one target.
type queue struct {
	target Target
	wake   chan struct{}

	mu      sync.Mutex
	waiting []pending
}

// pending is a message in a queue.
type pending struct {
	Message
	withdrawn *atomic.Bool // nil: never
}

var errWithdrawn = errors.New("withdrawn")

func (q *queue) put(m pending) (dropped bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == maxWaiting {
		q.waiting, dropped = q.waiting[1:], true
	}
	q.waiting = append(q.waiting, m)
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return dropped
}

func (q *queue) next() (pending, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return pending{}, false
	}
	m := q.waiting[0]
	q.waiting = q.waiting[1:]
	return m, true
}

func (q *queue) run(ctx context.Context, log *slog.Logger) {
	unsent := map[string]bool{} // by key: withdrawn, so their end is no news
	for {
		m, ok := q.next()
		if !ok {
			select {
			case <-ctx.Done():
				return
			case <-q.wake:
			}
			continue
		}
		skip := unsent[m.Alarm.Key] && m.Event == "ended"
		if delete(unsent, m.Alarm.Key); skip {
			continue
		}
		if err := q.send(ctx, m, log); errors.Is(err, errWithdrawn) {
			unsent[m.Alarm.Key] = true
		} else if err != nil && ctx.Err() == nil {
			log.Error("send an alarm", "to", q.target.String(), "code", m.Alarm.Code, "event", m.Event, "err", err)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// ErrRefused means that a target will not take the message, however often it is sent.
var ErrRefused = errors.New("refused")

func (q *queue) send(ctx context.Context, m pending, log *slog.Logger) error {
	begun, pause := time.Now(), firstPause
	for {
		if m.Event == "raised" && m.withdrawn != nil && m.withdrawn.Load() {
			return errWithdrawn
		}
		sctx, cancel := context.WithTimeout(ctx, sendWithin)
		err := q.target.Send(sctx, m.Message)
		cancel()
		switch {
		case err == nil:
			return nil
		case errors.Is(err, ErrRefused):
			return err
		case time.Since(begun) > giveUp:
			return fmt.Errorf("gave up after %v: %w", giveUp, err)
		case pause == firstPause:
			log.Warn("alarm notification delayed; retrying", "to", q.target.String(), "code", m.Alarm.Code, "event", m.Event, "err", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
		pause = min(2*pause, lastPause)
	}
}
