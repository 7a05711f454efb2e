package voicemail

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
)

const (
	// listInterval is how often a Sweeper looks for mailboxes that it has inherited or lost.
	listInterval = 30 * time.Second
	// sweepInterval is how often it reads a mailbox that has not been written.
	sweepInterval = 10 * time.Minute
	// minWarning is how long one Sweeper reports undelivered messages before it deletes them.
	minWarning = day
)

// condition is what an operator has to know of a mailbox.
type condition int

const (
	fine     condition = iota
	unheard            // an undelivered message has outlasted its retention
	filling            // Mailbox.NearlyFull
	expiring           // an undelivered message is about to be deleted
	full               // Mailbox.Full
)

// condition returns the most urgent one.
func (b *Mailbox) condition() condition {
	switch {
	case b.Full():
		return full
	case slices.ContainsFunc(b.Messages, Message.expiresSoon):
		return expiring
	case !b.takesCalls() && b.undelivered() > 0 && b.longestRetention() <= warningPeriod:
		return expiring
	case b.NearlyFull():
		return filling
	case slices.ContainsFunc(b.Messages, func(m Message) bool { return b.takesCalls() && !m.delivered() && m.overdue() }):
		return unheard
	}
	return fine
}

// Sweeper deletes the delivered messages whose retention has ended, and the mailboxes that were set
// aside, and reports the mailboxes that need attention. Its state is the store, so a successor only
// delays a deletion. It is safe for concurrent use.
type Sweeper struct {
	store kv.Store
	log   *slog.Logger
	keys  func() []string
	wake  chan struct{} // capacity 1

	swept  map[string]sweep // of Run's goroutine
	report atomic.Pointer[map[condition][]string]

	mu      sync.Mutex
	written map[string]bool // keys
}

// sweep is the last result for a mailbox.
type sweep struct {
	at        time.Time
	failed    bool
	condition condition
	since     time.Time // of the condition
}

// NewSweeper returns a Sweeper that waits for Run. keys returns those that this host serves, and that
// have a record for which IsMessage holds.
func NewSweeper(store kv.Store, log *slog.Logger, keys func() []string) *Sweeper {
	s := &Sweeper{store: store, log: log, keys: keys, wake: make(chan struct{}, 1), swept: map[string]sweep{}, written: map[string]bool{}}
	s.report.Store(new(map[condition][]string))
	return s
}

// Written says that records of a key were stored. It does not block.
func (s *Sweeper) Written(key string, records []kv.Record) {
	if !slices.ContainsFunc(records, func(r kv.Record) bool { return IsMessage(r.Name) || r.Name == settingsName || r.Name == addressesName }) {
		return
	}
	s.mu.Lock()
	s.written[key] = true
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Report adds the mailboxes that need attention to the report on a store.
func (s *Sweeper) Report(u api.VoicemailStorage) api.VoicemailStorage {
	named := *s.report.Load()
	u.FullMailboxes, u.FillingMailboxes = named[full], named[filling]
	u.UnheardMailboxes, u.ExpiringMailboxes = named[unheard], named[expiring]
	return u
}

// Run sweeps until ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	list := time.NewTimer(time.Second)
	defer list.Stop()
	for {
		var keys []string
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
			keys = s.takeWritten()
		case <-list.C:
			keys = s.dueKeys(ctx)
			list.Reset(listInterval)
		}
		for _, key := range keys {
			s.sweep(ctx, key)
		}
		s.publish()
		select { // its own writes wake it, also those that fail
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func (s *Sweeper) takeWritten() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := slices.Collect(maps.Keys(s.written))
	clear(s.written)
	return keys
}

// dueKeys forgets the mailboxes that this host does not serve, and returns those to sweep. The
// first sweep after an upgrade is long, so it begins with the message that would expire first.
func (s *Sweeper) dueKeys(ctx context.Context) (due []string) {
	served, firstExpiry := map[string]sweep{}, map[string]time.Duration{}
	for _, key := range s.keys() {
		last := s.swept[key]
		served[key] = last
		if last.at.IsZero() {
			firstExpiry[key] = s.firstExpiry(ctx, key)
		}
		if last.failed || time.Since(last.at) >= sweepInterval {
			due = append(due, key)
		}
	}
	s.swept = served
	slices.SortFunc(due, func(a, b string) int { return cmp.Compare(firstExpiry[a], firstExpiry[b]) })
	return due
}

func (s *Sweeper) firstExpiry(ctx context.Context, key string) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	records, _ := s.store.Get(ctx, key) // the sweep reports an error
	_, ttl := Summary(records)
	return ttl
}

// publish names at least one mailbox more than api.MaxNamedMailboxes, which says that there are further ones.
func (s *Sweeper) publish() {
	named := map[condition][]string{}
	for key, last := range s.swept {
		if last.condition != fine {
			named[last.condition] = append(named[last.condition], key)
		}
	}
	for c, keys := range named {
		slices.Sort(keys)
		limit := api.MaxNamedMailboxes + 1
		if c == full {
			limit = api.MaxFullMailboxes
		}
		named[c] = keys[:min(len(keys), limit)]
	}
	s.report.Store(&named)
}

// sweep tidies a mailbox, and notes its condition.
func (s *Sweeper) sweep(running context.Context, key string) {
	ctx, cancel := context.WithTimeout(running, storeTimeout)
	defer cancel()
	last := s.swept[key]
	b, err := Open(ctx, s.store, key)
	if err == nil {
		if c := b.condition(); c != last.condition {
			last.condition, last.since = c, time.Now()
		}
		err = b.tidy(ctx, last.condition == expiring && time.Since(last.since) >= minWarning)
	}
	if err != nil && !last.failed && running.Err() == nil {
		s.log.Warn("sweep a mailbox; retrying", "mailbox", key, "err", err)
	}
	last.at, last.failed = time.Now(), err != nil
	s.swept[key] = last
}

// tidy does what is due in a mailbox. warned says that its undelivered messages have had their alarm.
func (b *Mailbox) tidy(ctx context.Context, warned bool) (err error) {
	if !b.takesCalls() && len(b.Messages) > 0 && b.longestRetention() == 0 && (warned || b.undelivered() == 0) {
		return b.deleteRecords(ctx) // and leaves the audio, as expire does
	}
	// A message may be older than the addresses, or than the mark of mailed messages.
	mails, crowded := b.takesCalls() && len(b.Email) > 0, b.NearlyFull()
	var changes []kv.Record
	for _, m := range b.Messages {
		switch {
		case m.delivered() && m.overdue():
			err = cmp.Or(err, b.expire(ctx, m))
		case m.expiresSoon():
			err = cmp.Or(err, b.holdMessage(ctx, m))
		case mails && !m.delivered() && m.Delivery == nil && (crowded || m.overdue()):
			changes = append(changes, m.deliveryRecord(Delivery{}))
		}
	}
	changes = append(changes, deletions(b.orphanedMarks()...)...)
	if len(changes) > 0 {
		err = cmp.Or(err, b.put(ctx, changes...))
	}
	return err
}

// expire deletes a message at the end of its retention. A mailbox that is set aside may share its
// audio with one that was restored, so the store deletes that once nothing refers to it.
func (b *Mailbox) expire(ctx context.Context, m Message) error {
	if b.takesCalls() {
		return b.Delete(ctx, m)
	}
	return b.put(ctx, deletions(m.recordNames()...)...)
}
