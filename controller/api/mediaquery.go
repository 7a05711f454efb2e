package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
)

// MediaSource manages what the media server of a cluster or a ring has.
type MediaSource interface {
	VoicemailSource
	AttendantSource
}

var _ MediaSource = (*Client)(nil)

// MaxMediaChange bounds a MailboxChange or an AttendantChange as JSON, in bytes. The
// longest prompts fit as 8 kHz mono.
const MaxMediaChange = 15 << 20

// MediaOp names a method of MediaSource, as the audit log does.
type MediaOp string

// The operations.
const (
	ShowMailbox     MediaOp = "voicemail show"
	SetMailbox      MediaOp = "voicemail set"
	RemoveMailbox   MediaOp = "voicemail remove"
	GetMessage      MediaOp = "voicemail get"
	DeleteMessage   MediaOp = "voicemail delete"
	ShowAttendant   MediaOp = "attendant show"
	SetAttendant    MediaOp = "attendant set"
	RemoveAttendant MediaOp = "attendant remove"
)

// MediaQuery is a call of a MediaSource, on its way to the voicemail worker.
type MediaQuery struct {
	Op        MediaOp         `json:"op"`
	User      string          `json:"user"` // or an attendant's number
	ID        string          `json:"id,omitempty"`
	Mailbox   MailboxChange   `json:"mailbox,omitzero"`
	Attendant AttendantChange `json:"attendant,omitzero"`
	List      MediaListQuery  `json:"list,omitzero"`

	Settings VoicemailSettingsChange `json:"settings,omitzero"`
	Test     TestEmail               `json:"test,omitzero"`
}

// MediaReply answers a MediaQuery.
type MediaReply struct {
	Result json.RawMessage `json:"result,omitempty"`
	Error  *Error          `json:"error,omitempty"`
}

// Ask makes the call.
func (q MediaQuery) Ask(ctx context.Context, s MediaSource) (any, error) {
	switch q.Op {
	case ShowMailbox:
		return s.Mailbox(ctx, q.User)
	case SetMailbox:
		return s.SetMailbox(ctx, q.User, q.Mailbox)
	case RemoveMailbox:
		return struct{}{}, s.RemoveMailbox(ctx, q.User)
	case GetMessage:
		return s.VoiceMessage(ctx, q.User, q.ID)
	case DeleteMessage:
		return struct{}{}, s.DeleteVoiceMessage(ctx, q.User, q.ID)
	case ShowAttendant:
		return s.Attendant(ctx, q.User)
	case SetAttendant:
		return s.SetAttendant(ctx, q.User, q.Attendant)
	case RemoveAttendant:
		return struct{}{}, s.RemoveAttendant(ctx, q.User)
	}
	if m, ok := s.(MenuSource); ok && q.Op == ListChoices {
		return m.Choices(ctx, q.User)
	}
	return q.askCatalog(ctx, s)
}

// Mailbox implements VoicemailSource.
func (c *Client) Mailbox(ctx context.Context, user string) (Mailbox, error) {
	return get[Mailbox](ctx, c, PathMailbox, url.Values{"user": {user}})
}

// SetMailbox implements VoicemailSource. The user must be a subscriber or a ring group.
func (c *Client) SetMailbox(ctx context.Context, user string, change MailboxChange) (Mailbox, error) {
	return putAt[Mailbox](ctx, c, PathMailbox, user, change)
}

// RemoveMailbox implements VoicemailSource.
func (c *Client) RemoveMailbox(ctx context.Context, user string) error {
	return c.deleteAt(ctx, PathMailbox, url.Values{"user": {user}})
}

// VoiceMessage implements VoicemailSource.
func (c *Client) VoiceMessage(ctx context.Context, user, id string) ([]byte, error) {
	return get[[]byte](ctx, c, PathVoiceMessage, url.Values{"user": {user}, "id": {id}})
}

// DeleteVoiceMessage implements VoicemailSource.
func (c *Client) DeleteVoiceMessage(ctx context.Context, user, id string) error {
	return c.deleteAt(ctx, PathVoiceMessage, url.Values{"user": {user}, "id": {id}})
}

// Attendant implements AttendantSource.
func (c *Client) Attendant(ctx context.Context, number string) (Attendant, error) {
	return get[Attendant](ctx, c, PathAttendant, url.Values{"user": {number}})
}

// SetAttendant implements AttendantSource.
func (c *Client) SetAttendant(ctx context.Context, number string, change AttendantChange) (Attendant, error) {
	return putAt[Attendant](ctx, c, PathAttendant, number, change)
}

// RemoveAttendant implements AttendantSource.
func (c *Client) RemoveAttendant(ctx context.Context, number string) error {
	return c.deleteAt(ctx, PathAttendant, url.Values{"user": {number}})
}

func putAt[T any](ctx context.Context, c *Client, path, user string, change any) (none T, _ error) {
	body, err := json.Marshal(change)
	if err != nil {
		return none, fmt.Errorf("encode the request: %w", err)
	}
	if len(body) > MaxMediaChange {
		return none, Errorf(TooLarge, "the audio has more than %d MB", MaxMediaChange*3/4>>20).Advise("save it as mono at 8 kHz")
	}
	resp, err := c.call(ctx, http.MethodPut, path, url.Values{"user": {user}}, bytes.NewReader(body))
	if err != nil {
		return none, err
	}
	return decode[T](resp)
}

func (c *Client) deleteAt(ctx context.Context, path string, q url.Values) error {
	resp, err := c.call(ctx, http.MethodDelete, path, q, nil)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
