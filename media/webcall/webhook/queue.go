package webhook

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/time/rate"

	"bellwether/controller/api"
	"bellwether/ha"
)

const (
	maxEvents = 10_000
	maxBytes  = 16 << 20 // of their bodies
	// recordLifetime clears the store of a group that no longer has a webhook.
	recordLifetime = 30 * 24 * time.Hour
)

// Target is where the events of a Queue go.
type Target interface {
	// Host names it without a secret.
	Host() string
	// Send makes one attempt: for one record, or with Config.Mail for some of one recipient.
	Send(ctx context.Context, records []Record) error
}

// Config describes the queue of one group.
type Config struct {
	Clock *ha.SteadyClock // by which events age; nil: the time of day

	Target  func() Target // nil while there is none; events then wait
	Mail    bool
	Group   uint32
	Store   ha.Store
	Serving func() bool // nothing is sent while it is false
	Log     *slog.Logger
}

// Queue has the pending events of a group. It is safe for concurrent use.
type Queue struct {
	cfg              Config
	wake             chan struct{}
	failLog, dropLog rate.Sometimes
	what, prefix     string        // an event in the log; a record's key, before the event's ID
	requests, digest int           // at a time; events in one
	sent, refusals   *rate.Limiter // of all requests by those that succeed; of the repeats of refused events

	mu      sync.Mutex
	pending []*entry            // in the order of arrival
	calls   map[string][]*entry // the same by Record.Call, in the order of delivery
	bytes   int
	failing bool      // the last attempt failed, for another cause than its event
	paused  time.Time // until which the receiver has asked for no requests

	delivered, failed, dropped uint64
}

type entry struct {
	Record
	busy     bool // being sent or handed over
	failures int
	err      error // of the last attempt
	due      time.Time
}

// Open returns the queue with the events that the store has.
func Open(cfg Config) *Queue {
	q := &Queue{cfg: cfg, wake: make(chan struct{}, 1), calls: map[string][]*entry{}}
	q.what, q.prefix, q.requests, q.digest = "webhook event", "webhook/", maxRequests, 1
	limit := rate.Inf
	if cfg.Mail {
		q.what, q.prefix, q.requests, q.digest, limit = "mail", "mail/", 1, maxDigest, rate.Every(mailInterval)
	}
	q.sent, q.refusals = rate.NewLimiter(limit, mailBurst), rate.NewLimiter(limit, mailBurst)
	q.failLog.Interval, q.dropLog.Interval = time.Minute, time.Second
	cfg.Store.Range(cfg.Group, func(stored ha.Record) bool {
		if !strings.HasPrefix(stored.Key, q.prefix) {
			return true
		}
		var r Record
		if err := cbor.Unmarshal(stored.Value, &r); err != nil {
			cfg.Log.Error("read a pending "+q.what, "key", stored.Key, "err", err)
		} else {
			q.insert(r)
		}
		return true
	})
	slices.SortFunc(q.pending, func(a, b *entry) int { return cmp.Compare(a.At, b.At) })
	return q
}

// Add queues an event. It does not block.
func (q *Queue) Add(e Event) { q.add(e.record()) }

// AddFor is Add for the mail to one recipient.
func (q *Queue) AddFor(recipient string, e Event) { q.add(e.recordFor(recipient)) }

func (q *Queue) add(r Record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.store(r, func(err error) {
		if err != nil {
			q.cfg.Log.Warn("a "+q.what+" is not replicated", "id", r.ID, "err", err)
		}
	})
	for len(q.pending) > maxEvents || q.bytes > maxBytes {
		q.drop(q.pending[0], "the queue is full")
	}
}

// Status returns the state, and the counters since Open. It is zero while there is no Target.
func (q *Queue) Status() api.WebhookStatus {
	to := q.cfg.Target()
	if to == nil {
		return api.WebhookStatus{}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	s := api.WebhookStatus{Host: to.Host(), Pending: len(q.pending), Delivered: q.delivered, Failed: q.failed, Dropped: q.dropped}
	now := time.Now().UnixMilli()
	for _, e := range q.pending {
		s.DelaySeconds = max(s.DelaySeconds, int((now-e.At)/1000))
		if s.Error == "" && e.err != nil {
			s.Error = e.err.Error()
		}
	}
	return s
}

func (q *Queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// The methods below are called with q.mu held.

func (q *Queue) store(r Record, durable func(error)) {
	value, _ := cbor.Marshal(q.insert(r).Record) // its types always encode
	q.cfg.Store.Share(q.cfg.Group, q.prefix+r.ID, value, time.Now().Add(recordLifetime), durable)
	q.signal()
}

// insert returns the entry with r's ID, which is new unless that event is pending.
func (q *Queue) insert(r Record) *entry {
	events := q.calls[r.Call]
	if i := slices.IndexFunc(events, func(e *entry) bool { return e.ID == r.ID }); i >= 0 {
		return events[i]
	}
	e := &entry{Record: r}
	i, _ := slices.BinarySearchFunc(events, e, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(rank[a.Type], rank[b.Type]), cmp.Compare(a.At, b.At), -1)
	})
	q.calls[r.Call], q.pending = slices.Insert(events, i, e), append(q.pending, e)
	q.bytes += len(r.Body)
	return e
}

// remove does nothing to an entry that was dropped while it was busy.
func (q *Queue) remove(e *entry) {
	i := slices.Index(q.pending, e)
	if i < 0 {
		return
	}
	q.pending = slices.Delete(q.pending, i, i+1)
	q.bytes -= len(e.Body)
	if q.calls[e.Call] = slices.DeleteFunc(q.calls[e.Call], func(o *entry) bool { return o == e }); len(q.calls[e.Call]) == 0 {
		delete(q.calls, e.Call)
	}
	q.cfg.Store.Delete(q.cfg.Group, q.prefix+e.ID, nil)
}

func (q *Queue) drop(e *entry, cause string) {
	q.remove(e)
	q.dropped++
	q.dropLog.Do(func() {
		q.cfg.Log.Error("a "+q.what+" is dropped", "id", e.ID, "cause", cause, "dropped", q.dropped)
	})
}
