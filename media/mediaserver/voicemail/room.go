package voicemail

import (
	"context"
	"slices"
)

// maxEvictions is how many messages make room for one. It is two, so that a mailbox over its limit
// returns to it, and a lower limit or a restore does not let one caller empty it.
const maxEvictions = 2

// delivered reports whether somebody has heard a message, or a mail server has accepted it.
func (m Message) delivered() bool { return m.Heard || m.Mailed }

// undelivered counts the messages that are neither heard nor mailed.
func (b *Mailbox) undelivered() (n int) {
	for _, m := range b.Messages {
		if !m.delivered() {
			n++
		}
	}
	return n
}

// Full reports whether a caller is turned away: the mailbox is at its limit, and no message can
// make room.
func (b *Mailbox) Full() bool {
	return b.takesCalls() && len(b.Messages) >= b.MaxMessages && b.undelivered() == len(b.Messages)
}

// NearlyFull reports whether the messages that cannot make room leave at most a fifth of the
// mailbox, or one place. It holds for a full mailbox too.
func (b *Mailbox) NearlyFull() bool {
	n := b.undelivered()
	return b.takesCalls() && n > 0 && b.MaxMessages-n <= max(1, b.MaxMessages/5)
}

func (b *Mailbox) takesCalls() bool { return b.Enabled && !IsSetAside(b.User) }

// evictable returns the delivered messages that make room for a stored one, the oldest first.
func (b *Mailbox) evictable(stored string) []Message {
	excess := min(max(len(b.Messages)-b.MaxMessages, 0), maxEvictions)
	candidates := slices.DeleteFunc(slices.Clone(b.Messages), func(m Message) bool { return !m.delivered() || m.ID == stored })
	return candidates[:min(excess, len(candidates))]
}

// makeRoom follows the storing of the caller's message. Simultaneous callers and a successor
// choose the same messages, so it may be repeated. What it leaves undone, the next caller does.
func (d *deposit) makeRoom(ctx context.Context) error {
	b, err := Open(ctx, d.Store, d.at.User)
	if err != nil || b.ID != d.at.Mailbox {
		return err
	}
	for _, m := range b.evictable(d.at.ID) {
		if err := b.Delete(ctx, m); err != nil {
			return err
		}
		d.Log.Info("voicemail deleted to make room", "mailbox", b.User, "id", m.ID, "heard", m.Heard, "mailed", m.Mailed)
	}
	return nil
}
