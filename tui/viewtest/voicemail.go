package viewtest

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
)

// Voicemail is an api.MediaCatalog with one mailbox, which every user has. A recording is
// its ID. It is not safe for concurrent use.
type Voicemail struct {
	api.MediaCatalog // nil: what no test of a screen calls

	Menu   api.Attendant
	Box    api.Mailbox
	Change api.MailboxChange // the last one

	Settings api.VoicemailSettingsChange // the last one
}

// NewVoicemail returns a mailbox with a new and a heard message.
func NewVoicemail() *Voicemail {
	return &Voicemail{Box: api.Mailbox{Enabled: true, HasPIN: true, RingSeconds: 20, MaxMessages: 10, RetentionDays: 30, Messages: []api.VoiceMessage{
		{ID: "m2", From: "sip:1002@example.org", Received: Now.Add(-9 * time.Minute), Seconds: 74.6},
		{ID: "m1", From: "sip:1003@example.org", Received: Now.Add(-26 * time.Hour), Seconds: 8, Heard: true},
	}}, Menu: api.Attendant{
		Number: "sip:100@example.org", Open: true, Prompts: []api.AttendantPrompt{{Name: "welcome.wav", Seconds: 12}},
		Menu: "menus:\n  main:\n    prompt: welcome.wav\n    keys:\n      1: transfer 1001\n",
	}}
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

var storage = &api.VoicemailStorage{Bytes: 12 << 20, Limit: 256 << 20, Copies: 2}

// Mailboxes lists a usual one, a full one, and one that is set aside.
func (*Voicemail) Mailboxes(context.Context, api.MediaListQuery) (api.MailboxPage, error) {
	return api.MailboxPage{Storage: storage, Mailboxes: []api.MailboxSummary{
		{User: "sip:1001@example.org", Messages: 2, New: 1, MaxMessages: 10, Bytes: 660_800},
		{User: "sip:1002@example.org", Messages: 20, New: 20, MaxMessages: 20, Bytes: 10 << 20, Full: true, NearlyFull: true},
		{User: "sip:1003@example.org~k3q7ma", Messages: 3, MaxMessages: 20, Bytes: 1 << 20, SetAsideUntil: Now.AddDate(0, 0, 28)},
	}}, nil
}

// Attendants lists Menu, unless it is removed.
func (v *Voicemail) Attendants(context.Context, api.MediaListQuery) (api.AttendantPage, error) {
	page := api.AttendantPage{Storage: storage}
	if v.Menu.Number != "" {
		page.Attendants = []api.AttendantSummary{{Number: v.Menu.Number, Open: v.Menu.Open, Prompts: len(v.Menu.Prompts), Bytes: 96_000}}
	}
	return page, nil
}

// Attendant returns Menu.
func (v *Voicemail) Attendant(context.Context, string) (api.Attendant, error) { return v.Menu, nil }

// RemoveAttendant empties Menu.
func (v *Voicemail) RemoveAttendant(context.Context, string) error {
	v.Menu = api.Attendant{}
	return nil
}

// Prompt returns the name.
func (*Voicemail) Prompt(_ context.Context, _, name string) ([]byte, error) { return []byte(name), nil }

// VoicemailSettings has an operator and a mail server.
func (*Voicemail) VoicemailSettings(context.Context) (api.VoicemailSettings, error) {
	return api.VoicemailSettings{
		Operator: "10", Language: "en", Recordings: true, SMTPServer: "smtp.example.org:587", SMTPTLS: "starttls", SMTPFrom: "pbx@example.org", SMTPUser: "pbx",
	}, nil
}

// SetVoicemailSettings notes the change.
func (v *Voicemail) SetVoicemailSettings(ctx context.Context, c api.VoicemailSettingsChange) (api.VoicemailSettings, error) {
	v.Settings = c
	return v.VoicemailSettings(ctx)
}

// SendTestEmail fails.
func (*Voicemail) SendTestEmail(context.Context, string) error {
	return api.Errorf(api.Conflict, "connection refused")
}
