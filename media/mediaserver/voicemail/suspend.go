package voicemail

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
)

// The mailbox of a user who has lost the identity, but may get it back, is set aside with all
// that it needs to be resumed.

const (
	awaitsName = Prefix + "awaits"
	// suspendedPrefix keeps the records that SetAside deletes from having any effect.
	suspendedPrefix = Prefix + "suspended/"
)

// Awaits returns the holder for whom a mailbox is suspended; zero for any other mailbox.
func Awaits(records []kv.Record) state.Holder { return valueOf[state.Holder](records, awaitsName) }

// Suspend is SetAside for a mailbox that Resume may give back to a holder. It returns the new key.
func (b *Mailbox) Suspend(ctx context.Context, holder state.Holder) (key string, _ error) {
	whole := *b
	whole.records = append(slices.Clone(b.records), record(awaitsName, holder, 0))
	for _, r := range b.records {
		if r.Name == pinName || r.Name == MembersName {
			whole.records = append(whole.records, kv.Record{Name: suspendedPrefix + r.Name, Value: r.Value})
		}
	}
	if err := whole.CopyAside(ctx); err != nil {
		return "", err
	}
	return b.asideKey(), b.deleteRecords(ctx)
}

// Resume moves a suspended mailbox back to its identity. If that has a mailbox by now, only the
// messages are added. After an error it can be read and resumed again.
func (b *Mailbox) Resume(ctx context.Context, owner state.Owner) error {
	identity, _ := api.CutSetAside(b.User)
	present, err := Open(ctx, b.store, identity)
	if err != nil {
		return err
	}
	var records, last []kv.Record
	for _, r := range b.records {
		switch {
		case IsMessage(r.Name):
			records = append(records, r)
		case present.Enabled, r.Name == awaitsName, r.Name == ownerName:
		case r.Name == settingsName:
			last = []kv.Record{OwnerRecord(owner), {Name: r.Name, Value: r.Value}}
		default:
			records = append(records, kv.Record{Name: strings.TrimPrefix(r.Name, suspendedPrefix), Value: r.Value})
		}
	}
	if records = append(records, last...); len(records) > 0 {
		if err := b.store.Put(ctx, identity, records...); err != nil {
			return fmt.Errorf("resume the mailbox of %s: %w", identity, err)
		}
	}
	return b.deleteRecords(ctx)
}
