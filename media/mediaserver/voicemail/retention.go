package voicemail

import (
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/media/mediaserver/kv"
)

// The TTL of a message is its retention plus hold, so the store never deletes one by itself, and
// still measures its age in steady time. A Sweeper deletes it. Releases up to 0.3.0 have stored the
// retention alone; the Sweeper adds hold before such a message expires undelivered.
const (
	day  = 24 * time.Hour
	hold = 50 * 365 * day

	// replayPeriod is how long a message stays at least after it is first heard or mailed.
	replayPeriod = day
	// warningPeriod is how long before its end an undelivered message is held, or has an alarm.
	warningPeriod = 7 * day
)

func isHeld(ttl time.Duration) bool { return ttl > hold/2 }

// retentionLeft returns what a TTL has left of the retention. It is negative once that has ended.
func retentionLeft(ttl time.Duration) time.Duration {
	if isHeld(ttl) {
		return ttl - hold
	}
	return ttl
}

// overdue reports whether the retention of a message has ended.
func (m Message) overdue() bool { return m.left < 0 }

// expiresSoon reports whether the store is about to delete an undelivered message.
func (m Message) expiresSoon() bool {
	return !m.delivered() && m.ttl != 0 && m.ttl <= warningPeriod
}

// isMark reports whether a record says that a message is heard or mailed.
func isMark(name string) bool {
	return strings.HasPrefix(name, heardPrefix) || strings.HasPrefix(name, mailedPrefix)
}

// IsMessage reports whether a record of this name is a message, or a mark of one.
func IsMessage(name string) bool { return strings.HasPrefix(name, messagePrefix) || isMark(name) }

// recordNames returns those of a message and its marks.
func (m Message) recordNames() []string {
	return []string{messagePrefix + m.ID, heardPrefix + m.ID, mailedPrefix + m.ID}
}

// mark returns the record that marks a message as heard or mailed. The message's own record is not
// written, since it may just have been deleted.
func (m Message) mark(prefix string) kv.Record {
	if isHeld(m.ttl) {
		return record(prefix+m.ID, true, hold+max(retentionLeft(m.ttl), replayPeriod))
	}
	return record(prefix+m.ID, true, m.ttl+time.Minute)
}

// readMarks sets what the marks among some records say of a message.
func (m *Message) readMarks(records []kv.Record) {
	var heard, mailed kv.Record
	heard, m.Heard = kv.Find(records, heardPrefix+m.ID)
	mailed, m.Mailed = kv.Find(records, mailedPrefix+m.ID)
	m.left = retentionLeft(m.ttl)
	for _, mark := range []kv.Record{heard, mailed} {
		if isHeld(m.ttl) && isHeld(mark.TTL) {
			m.left = max(m.left, retentionLeft(mark.TTL))
		}
	}
}

// holdMessage keeps the store from deleting a message.
func (b *Mailbox) holdMessage(ctx context.Context, m Message) error {
	audio, err := m.Audio.Read(ctx, b.store)
	if err != nil {
		return err
	}
	if _, err := kv.WriteBlob(ctx, b.store, m.Audio.ID, audio, hold+m.ttl+time.Hour); err != nil {
		return err
	}
	records, err := b.store.Get(ctx, b.User) // the owner may have deleted it meanwhile
	r, found := kv.Find(records, messagePrefix+m.ID)
	if err != nil || !found || isHeld(r.TTL) {
		return err
	}
	r.TTL += hold
	return b.put(ctx, r)
}

// orphanedMarks returns the names of the marks whose message was deleted while they were written.
func (b *Mailbox) orphanedMarks() (names []string) {
	for _, r := range b.records {
		id := r.Name[strings.LastIndexByte(r.Name, '/')+1:]
		if isMark(r.Name) && !slices.ContainsFunc(b.Messages, func(m Message) bool { return m.ID == id }) {
			names = append(names, r.Name)
		}
	}
	return names
}
