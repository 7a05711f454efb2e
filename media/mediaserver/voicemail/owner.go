package voicemail

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
)

// A mailbox whose owner has lost the identity is set aside: it moves to a key that no call
// reaches, and ends there with its retention.

const ownerName = Prefix + "owner"

// ErrRemoved means that a mailbox was removed or set aside since it was read.
var ErrRemoved = errors.New("the mailbox was removed")

// OwnerOf returns the owner among the records of a user; zero if none is stored.
func OwnerOf(records []kv.Record) (o state.Owner) {
	if r, found := kv.Find(records, ownerName); found {
		_ = json.Unmarshal(r.Value, &o) // a damaged one is written again
	}
	return o
}

// OwnerRecord returns the record that OwnerOf reads.
func OwnerRecord(o state.Owner) kv.Record { return record(ownerName, o, 0) }

// IsSetAside reports whether a key is that of a mailbox that is set aside.
func IsSetAside(key string) bool {
	_, id := api.CutSetAside(key)
	return id != ""
}

func (b *Mailbox) asideKey() string { return api.JoinSetAside(b.User, cmp.Or(b.ID, firstID)) }

// SetAsideUntil returns when a mailbox that is set aside expires; zero for any other.
func (b *Mailbox) SetAsideUntil() time.Time {
	if !IsSetAside(b.User) || !b.Exists() {
		return time.Time{}
	}
	return time.Now().Add(b.longestRetention()).UTC().Round(time.Minute)
}

// longestRetention returns the time until the retention of each record has ended.
func (b *Mailbox) longestRetention() (left time.Duration) {
	for _, r := range b.records {
		left = max(left, retentionLeft(r.TTL))
	}
	return left
}

func (b *Mailbox) asideRecords() (kept []kv.Record) {
	retention := max(time.Duration(b.RetentionDays)*day, b.longestRetention(), time.Minute)
	for _, r := range b.records {
		if r.Name != pinName && r.Name != MembersName && !IsDelivery(r.Name) && !strings.HasPrefix(r.Name, attemptPrefix) {
			r.TTL = cmp.Or(r.TTL, retention)
			kept = append(kept, r)
		}
	}
	return kept
}

// SetAside frees the user's key. Messages keep their retention, settings and greeting stay for
// the retention time, and PIN, members and deliveries are deleted.
// After an error it can be read and set aside again.
func (b *Mailbox) SetAside(ctx context.Context) error {
	if err := b.CopyAside(ctx); err != nil {
		return err
	}
	if err := b.deleteRecords(ctx); !errors.Is(err, ErrRemoved) { // another PN may have been first
		return err
	}
	return nil
}

// CopyAside is SetAside for a store that deletes the records itself.
func (b *Mailbox) CopyAside(ctx context.Context) error {
	if !b.Exists() {
		return nil
	}
	if err := b.store.Put(ctx, b.asideKey(), b.asideRecords()...); err != nil {
		return fmt.Errorf("set the mailbox of %s aside: %w", b.User, err)
	}
	return nil
}

// deleteRecords deletes the settings and the owner last: what a crash leaves is still known
// to be that owner's.
func (b *Mailbox) deleteRecords(ctx context.Context) error {
	if len(b.records) == 0 {
		return nil
	}
	var names []string
	for _, r := range b.records {
		if r.Name != settingsName && r.Name != ownerName {
			names = append(names, r.Name)
		}
	}
	return b.put(ctx, deletions(append(names, settingsName, ownerName)...)...)
}

// keyFor returns where changes of the mailbox belong now. A call may outlast its mailbox: its
// message is then set aside, and it changes nothing for the identity's next holder.
func (b *Mailbox) keyFor(ctx context.Context, changes []kv.Record) (string, error) {
	if b.ID == "" {
		return b.User, nil
	}
	records, err := b.store.Get(ctx, b.User)
	if now, exists := readSettings(records); err != nil || exists && now.ID == b.ID {
		return b.User, err
	}
	if slices.ContainsFunc(changes, func(r kv.Record) bool { return r.Value == nil || !strings.HasPrefix(r.Name, messagePrefix) }) {
		return "", ErrRemoved
	}
	return b.asideKey(), nil
}
