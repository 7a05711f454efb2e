package api

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// The paths of MediaCatalog.
const (
	PathMailboxes  = "/v1/voicemail/mailboxes" // ?match=&after=&limit=
	PathGreeting   = "/v1/voicemail/greeting"  // ?user=
	PathAttendants = "/v1/attendants"          // ?match=&after=&limit=
	PathPrompt     = "/v1/attendant/prompt"    // ?user=&name=
)

// The operations of MediaCatalog.
const (
	ListMailboxes  MediaOp = "voicemail list"
	GetGreeting    MediaOp = "voicemail export"
	ListAttendants MediaOp = "attendant list"
	GetPrompt      MediaOp = "attendant export"
)

// NoVoicemailWorker is the Message of the error for a mailbox or an attendant before the first
// one is set.
const NoVoicemailWorker = "the cluster has no voicemail worker"

// MediaCatalog is a MediaSource that also lists what it has, and gives out all its audio.
type MediaCatalog interface {
	MediaSource
	VoicemailSettingsSource
	Mailboxes(ctx context.Context, q MediaListQuery) (MailboxPage, error)
	Attendants(ctx context.Context, q MediaListQuery) (AttendantPage, error)
	// Greeting returns a user's own greeting as a WAV file.
	Greeting(ctx context.Context, user string) ([]byte, error)
	// Prompt returns a prompt as a WAV file, by its name in the menu.
	Prompt(ctx context.Context, number, name string) ([]byte, error)
}

var _ MediaCatalog = (*Client)(nil)

// MediaListQuery asks for a page. A page may be short, or empty, and still have a Next.
type MediaListQuery struct {
	Match string `json:"match,omitempty"` // a text in the user or number, in any case
	After string `json:"after,omitempty"` // Next of the page before
	Limit int    `json:"limit,omitempty"` // up to MaxPage; 0: PageDefault
}

// MailboxPage lists mailboxes by user.
type MailboxPage struct {
	Mailboxes []MailboxSummary  `json:"mailboxes"`
	Next      string            `json:"next,omitempty"`
	Storage   *VoicemailStorage `json:"storage,omitempty"` // of a ring: the sum over its PNs
}

// MailboxSummary is a mailbox and its use.
type MailboxSummary struct {
	User          string    `json:"user"`           // as in Mailbox
	Name          string    `json:"name,omitempty"` // of the user
	Messages      int       `json:"messages"`
	New           int       `json:"new"`
	MaxMessages   int       `json:"max_messages"`
	Bytes         int64     `json:"bytes"` // of the messages and the greeting
	HasPIN        bool      `json:"has_pin"`
	OwnGreeting   bool      `json:"own_greeting"`
	SetAsideUntil time.Time `json:"set_aside_until,omitzero"`

	Full       bool `json:"full,omitempty"`        // a caller is turned away: it is at its limit, and no message is heard or mailed
	NearlyFull bool `json:"nearly_full,omitempty"` // it is full, or a few more callers will fill it
}

// AttendantPage lists attendants by number.
type AttendantPage struct {
	Attendants []AttendantSummary `json:"attendants"`
	Next       string             `json:"next,omitempty"`
	Storage    *VoicemailStorage  `json:"storage,omitempty"`
}

// AttendantSummary is an attendant and its use.
type AttendantSummary struct {
	Number  string `json:"number"`
	Open    bool   `json:"open"`
	Prompts int    `json:"prompts"`
	Bytes   int64  `json:"bytes"`
	Error   string `json:"error,omitempty"` // why its menu cannot be read

	Warnings []string `json:"warnings,omitempty"` // about targets that reach nobody
}

// AddedWorker is a voicemail worker that the first mailbox or attendant of a cluster has added.
type AddedWorker struct {
	ID   string `json:"id"`
	Node string `json:"node"`
}

// DescribeAdded returns a sentence about added workers; "" for none.
func DescribeAdded(workers []AddedWorker) string {
	var names []string
	for _, w := range workers {
		names = append(names, w.ID+" on "+w.Node)
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("added the voicemail worker %s; its standby is added when a second node is up", names[0])
	}
	return "added the voicemail workers " + strings.Join(names, " and ")
}

// CutSetAside splits the name of a mailbox that is set aside, USER@DOMAIN~ID. For any other
// name, id is "".
func CutSetAside(name string) (user, id string) {
	if at, i := strings.LastIndexByte(name, '@'), strings.LastIndexByte(name, '~'); at >= 0 && i > at && i+1 < len(name) {
		return name[:i], name[i+1:]
	}
	return name, ""
}

// JoinSetAside is the inverse of CutSetAside.
func JoinSetAside(user, id string) string {
	if id == "" {
		return user
	}
	return user + "~" + id
}

func (q MediaQuery) askCatalog(ctx context.Context, s MediaSource) (any, error) {
	if r, ok := s.(ReferenceSource); ok && q.Op == ListReferences {
		return r.References(ctx, q.User)
	}
	switch c, ok := s.(MediaConfigSource); {
	case ok && q.Op == ExportMedia:
		return c.ExportMedia(ctx, q.List)
	case ok && q.Op == CompareMedia:
		return c.CompareMedia(ctx, q)
	}
	switch c, ok := s.(MediaCatalog); {
	case !ok:
	case q.Op == ListMailboxes:
		return c.Mailboxes(ctx, q.List)
	case q.Op == ListAttendants:
		return c.Attendants(ctx, q.List)
	case q.Op == ShowVoicemailSettings:
		return c.VoicemailSettings(ctx)
	case q.Op == SetVoicemailSettings:
		return c.SetVoicemailSettings(ctx, q.Settings)
	case q.Op == SendTestEmail:
		return struct{}{}, c.SendTestEmail(ctx, q.Test.To)
	case q.Op == GetGreeting:
		return c.Greeting(ctx, q.User)
	case q.Op == GetPrompt:
		return c.Prompt(ctx, q.User, q.ID)
	}
	return nil, Errorf(Unsupported, "the voicemail worker does not support the operation %.64q", q.Op)
}

// Mailboxes implements MediaCatalog.
func (c *Client) Mailboxes(ctx context.Context, q MediaListQuery) (MailboxPage, error) {
	return get[MailboxPage](ctx, c, PathMailboxes, values("match", q.Match, "after", q.After, "limit", limit(q.Limit)))
}

// Attendants implements MediaCatalog.
func (c *Client) Attendants(ctx context.Context, q MediaListQuery) (AttendantPage, error) {
	return get[AttendantPage](ctx, c, PathAttendants, values("match", q.Match, "after", q.After, "limit", limit(q.Limit)))
}

// Greeting implements MediaCatalog.
func (c *Client) Greeting(ctx context.Context, user string) ([]byte, error) {
	return get[[]byte](ctx, c, PathGreeting, values("user", user))
}

// Prompt implements MediaCatalog.
func (c *Client) Prompt(ctx context.Context, number, name string) ([]byte, error) {
	return get[[]byte](ctx, c, PathPrompt, values("user", number, "name", name))
}
