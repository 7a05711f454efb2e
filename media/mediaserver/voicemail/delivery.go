package voicemail

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/kv"
)

const (
	deliveryPrefix = Prefix + "delivery/" // and the ID of a message

	firstBackoff = 10 * time.Second
	maxBackoff   = 15 * time.Minute
)

// Delivery says that a message is yet to be mailed. It is stored, and deleted with the message.
type Delivery struct {
	Sent  []string  `json:"sent,omitempty"` // the addresses that have it
	Tries int       `json:"tries,omitempty"`
	Tried time.Time `json:"tried,omitzero"`
	Error string    `json:"error,omitempty"` // of the last try
}

// IsDelivery reports whether a record of this name is a Delivery.
func IsDelivery(name string) bool { return strings.HasPrefix(name, deliveryPrefix) }

// wait returns the time until the next try, which follows a change of the settings at once.
func (d Delivery) wait(now, changed time.Time) time.Duration {
	if d.Tries <= 0 || d.Tried.Before(changed) && !now.Before(changed) || d.Tried.Sub(now) > maxBackoff { // or a clock was set back
		return 0
	}
	return d.Tried.Add(min(firstBackoff<<min(d.Tries-1, 10), maxBackoff)).Sub(now)
}

func (b *Mailbox) saveDelivery(ctx context.Context, m Message) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	m.Delivery.Tried = time.Now().UTC()
	return b.put(ctx, append(m.mailedMark(), m.deliveryRecord(*m.Delivery))...)
}

// deliveryRecord lasts until the next try, also after the end of the message's retention.
func (m Message) deliveryRecord(d Delivery) kv.Record {
	return record(deliveryPrefix+m.ID, d, max(m.left, day))
}

// mailedMark returns the mark of a message that its delivery has mailed for the first time, if it has.
func (m Message) mailedMark() []kv.Record {
	if m.Mailed || len(m.Delivery.Sent) == 0 {
		return nil
	}
	return []kv.Record{m.mark(mailedPrefix)}
}

func (b *Mailbox) endDelivery(ctx context.Context, m Message) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if b.EmailOnly && len(b.Email) > 0 {
		return b.Delete(ctx, m)
	}
	return b.put(ctx, append(m.mailedMark(), deletions(deliveryPrefix+m.ID)...)...)
}

// mailOf returns a message as a mail without a recipient. Every server gives it the same ID.
func (b *Mailbox) mailOf(ctx context.Context, m Message, name string) (email.Mail, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	audio, err := m.Audio.Read(ctx, b.store)
	owner, _, _ := strings.Cut(strings.TrimPrefix(b.User, "sip:"), "@")
	if name != "" {
		owner = name + " (" + owner + ")"
	}
	received := m.Received.Local()
	return email.Mail{
		ID: fmt.Sprintf("voicemail.%d.%s.%s", received.Unix(), b.ID, m.ID), Date: received,
		Subject: "Voice message for " + owner + " from " + m.short(),
		Text: fmt.Sprintf("Mailbox: %s\nFrom: %s\nReceived: %s\nLength: %.0f s\n\nThe recording is attached.\n",
			owner, m.short(), received.Format("2006-01-02 15:04 MST"), ivr.Seconds(len(audio))),
		FileName: received.Format("voicemail-20060102-150405.wav"), WAV: wav.Encode(g711.PCMU.Decode(nil, audio)),
	}, err
}

// short has the number in place of the URI.
func (c Caller) short() string {
	if c.Number == "" {
		return c.From
	}
	if i := strings.LastIndex(c.From, " <"); i > 0 {
		return c.From[:i] + " (" + c.Number + ")"
	}
	return c.Number
}
