package viewtest

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
)

// Voicemail is an api.VoicemailSource with one mailbox, which every user has. A recording is
// its ID. It is not safe for concurrent use.
type Voicemail struct {
	Box    api.Mailbox
	Change api.MailboxChange // the last one
}

// NewVoicemail returns a mailbox with a new and a heard message.
func NewVoicemail() *Voicemail {
	return &Voicemail{Box: api.Mailbox{Enabled: true, HasPIN: true, RingSeconds: 20, MaxMessages: 10, RetentionDays: 30, Messages: []api.VoiceMessage{
		{ID: "m2", From: "sip:1002@example.org", Received: Now.Add(-9 * time.Minute), Seconds: 74.6},
		{ID: "m1", From: "sip:1003@example.org", Received: Now.Add(-26 * time.Hour), Seconds: 8, Heard: true},
	}}}
}

// Mailbox returns Box.
func (v *Voicemail) Mailbox(_ context.Context, user string) (api.Mailbox, error) {
	v.Box.User = user
	return v.Box, nil
}

// SetMailbox notes the change.
func (v *Voicemail) SetMailbox(_ context.Context, _ string, c api.MailboxChange) (api.Mailbox, error) {
	v.Change, v.Box.Enabled = c, true
	return v.Box, nil
}

// RemoveMailbox empties Box.
func (v *Voicemail) RemoveMailbox(context.Context, string) error {
	v.Box = api.Mailbox{}
	return nil
}

// VoiceMessage returns the ID.
func (v *Voicemail) VoiceMessage(_ context.Context, _, id string) ([]byte, error) {
	return []byte(id), nil
}

// DeleteVoiceMessage takes a message out of Box.
func (v *Voicemail) DeleteVoiceMessage(_ context.Context, _, id string) error {
	v.Box.Messages = slices.DeleteFunc(slices.Clone(v.Box.Messages), func(m api.VoiceMessage) bool { return m.ID == id })
	return nil
}
