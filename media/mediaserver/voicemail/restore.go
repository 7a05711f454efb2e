package voicemail

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
)

// Take moves the messages of a mailbox that is set aside into this one, and removes that. They keep
// their expiry. The greeting comes too if it is for the same number, and this mailbox has none.
// After an error both can be read again, and the rest be taken.
//
// The audio is copied: a backup may bring the old records back, and whoever deletes a message
// deletes its audio.
func (b *Mailbox) Take(ctx context.Context, aside *Mailbox) (err error) {
	for _, m := range aside.Messages {
		err = cmp.Or(err, b.takeMessage(ctx, aside, m))
	}
	if user, _ := api.CutSetAside(aside.User); err == nil && user == b.User && b.Greeting.Size == 0 && aside.Greeting.Size > 0 {
		var audio []byte
		if audio, err = aside.Greeting.Read(ctx, b.store); err == nil {
			err = b.Apply(ctx, Change{Greeting: audio})
		}
	}
	if err == nil {
		err = aside.deleteRecords(ctx)
	}
	if err != nil {
		return fmt.Errorf("take the messages of %s: %w", aside.User, err)
	}
	if aside.Greeting != b.Greeting {
		kv.Discard(ctx, b.store, aside.Greeting)
	}
	return nil
}

func (b *Mailbox) takeMessage(ctx context.Context, aside *Mailbox, m Message) error {
	i := slices.IndexFunc(b.Messages, func(own Message) bool { return own.ID == m.ID })
	if i >= 0 && b.Messages[i].Audio == m.Audio { // a restore has brought it back
		return aside.put(ctx, deletions(m.recordNames()...)...)
	}
	if i < 0 {
		stored, _ := kv.Find(aside.records, messagePrefix+m.ID)
		audio, err := m.Audio.Read(ctx, b.store)
		moved := m
		if err == nil {
			moved.Audio, err = kv.WriteBlob(ctx, b.store, kv.NewBlobID(), audio, stored.TTL)
		}
		records := []kv.Record{record(stored.Name, moved, stored.TTL)}
		for _, name := range []string{heardPrefix + m.ID, mailedPrefix + m.ID} {
			if mark, ok := kv.Find(aside.records, name); ok {
				records = append(records, mark)
			}
		}
		if err == nil {
			err = b.put(ctx, records...)
		}
		if err != nil {
			return err
		}
	}
	return aside.Delete(ctx, m)
}
