package api

import (
	"context"
	"time"
)

// VoicemailSource reads and changes the mailboxes of a cluster or a ring. A user is
// "1001", "1001@domain" or a SIP URI.
type VoicemailSource interface {
	// Mailbox does not fail for a user without one: Enabled is false then.
	Mailbox(ctx context.Context, user string) (Mailbox, error)
	// SetMailbox makes the mailbox if there is none.
	SetMailbox(ctx context.Context, user string, change MailboxChange) (Mailbox, error)
	// RemoveMailbox deletes a mailbox with its messages.
	RemoveMailbox(ctx context.Context, user string) error
	// VoiceMessage returns a recording as a WAV file.
	VoiceMessage(ctx context.Context, user, id string) ([]byte, error)
	DeleteVoiceMessage(ctx context.Context, user, id string) error
}

// Mailbox is a user's voicemail.
type Mailbox struct {
	User          string         `json:"user"` // canonical SIP URI; see also CutSetAside
	Enabled       bool           `json:"enabled"`
	RingSeconds   int            `json:"ring_seconds"` // until a call counts as not answered
	MaxMessages   int            `json:"max_messages"`
	RetentionDays int            `json:"retention_days"`
	HasPIN        bool           `json:"has_pin"` // without one, only the user's own phones open the mailbox
	OwnGreeting   bool           `json:"own_greeting"`
	Messages      []VoiceMessage `json:"messages"` // the newest first

	Full bool `json:"full,omitempty"` // a caller is turned away: it is at its limit, and no message is heard or mailed

	Name      string   `json:"name,omitempty"`       // of the user
	Email     []string `json:"email,omitempty"`      // addresses that get each message
	EmailOnly bool     `json:"email_only,omitempty"` // a message is deleted once it is mailed
	Members   []string `json:"members,omitempty"`    // canonical SIP URIs of those who share the mailbox

	// After too many wrong PINs, the phones or the callers from outside cannot log in until then.
	LockedUntil        time.Time `json:"locked_until,omitzero"`
	OutsideLockedUntil time.Time `json:"outside_locked_until,omitzero"`

	// SetAsideUntil is when the mailbox of a former subscriber expires.
	SetAsideUntil time.Time     `json:"set_aside_until,omitzero"`
	AddedWorkers  []AddedWorker `json:"added_workers,omitempty"` // by this change
	TrivialPIN    bool          `json:"trivial_pin,omitempty"`   // this change has set a PIN that is refused from outside
}

// MailboxChange leaves a setting as it is, or at its default, where its field is zero.
type MailboxChange struct {
	PIN           string `json:"pin,omitempty"`
	RingSeconds   int    `json:"ring_seconds,omitempty"`
	MaxMessages   int    `json:"max_messages,omitempty"`
	RetentionDays int    `json:"retention_days,omitempty"`
	Greeting      []byte `json:"greeting,omitempty"` // a WAV file
	StockGreeting bool   `json:"stock_greeting,omitempty"`

	Email     []string `json:"email,omitzero"`       // addresses that get each message; an empty list removes all
	EmailOnly *bool    `json:"email_only,omitempty"` // delete a message once it is mailed
	Members   []string `json:"members,omitzero"`     // subscribers who share the mailbox; an empty list removes all

	NoPIN   bool `json:"no_pin,omitempty"`   // remove the PIN
	LockPIN bool `json:"lock_pin,omitempty"` // ask for a PIN, and accept none until one is set

	// Restore names a mailbox that is set aside, USER@DOMAIN~ID. Its messages join those of this one, and it ends.
	Restore string `json:"restore,omitempty"`
}

// VoiceMessage is a recording in a mailbox.
type VoiceMessage struct {
	ID       string    `json:"id"`
	From     string    `json:"from"` // text from the caller's phone
	Received time.Time `json:"received"`
	Seconds  float64   `json:"seconds"`
	Heard    bool      `json:"heard"`

	Mailed       bool   `json:"mailed,omitempty"`        // a mail server has accepted it, with its recording
	EmailPending bool   `json:"email_pending,omitempty"` // it is yet to be mailed
	EmailError   string `json:"email_error,omitempty"`   // why the last try has failed
}

// AttendantSource reads and changes the auto-attendants of a cluster or a ring. A number
// is written like a user of VoicemailSource.
type AttendantSource interface {
	// Attendant fails with NotFound for a number without a menu.
	Attendant(ctx context.Context, number string) (Attendant, error)
	// SetAttendant replaces the menu of a number, with all its prompts.
	SetAttendant(ctx context.Context, number string, change AttendantChange) (Attendant, error)
	RemoveAttendant(ctx context.Context, number string) error
}

// Attendant is the menu that answers a number.
type Attendant struct {
	Number  string            `json:"number"` // canonical SIP URI
	Menu    string            `json:"menu"`   // YAML
	Open    bool              `json:"open"`   // now, by the opening hours
	Prompts []AttendantPrompt `json:"prompts"`

	Transfers    []string      `json:"transfers,omitempty"`     // the targets of the menu
	AddedWorkers []AddedWorker `json:"added_workers,omitempty"` // by this change
	Warnings     []string      `json:"warnings,omitempty"`      // about its targets, and of this change
}

// AttendantPrompt is a stored WAV file of a menu.
type AttendantPrompt struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
}

// AttendantChange is a menu with its prompts.
type AttendantChange struct {
	Menu  []byte            `json:"menu"`            // a YAML file
	Files map[string][]byte `json:"files,omitempty"` // the WAV files, by their names in the menu
	// Restoring says that a system had stored this menu, so that a newer check does not refuse it.
	Restoring bool `json:"restoring,omitempty"`
}
