package api

import (
	"context"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// UserDetails is what a user has beside name, identities and secrets. A part that is
// zero stays as it is stored. The User of a part is ignored.
type UserDetails struct {
	Mailbox  *MailboxChange  `json:"mailbox,omitempty"` // creates the mailbox if there is none
	Caller   *CallerChange   `json:"caller,omitempty"`
	Services *ServicesChange `json:"services,omitempty"`
	// PublicNumbers get an incoming route to the user.
	PublicNumbers []string `json:"public_numbers,omitempty"`

	// Site is that of a ring to which the user belongs, or a PN of it.
	Site string `json:"site,omitempty"`

	// RemoveMailbox is refused while the mailbox has messages.
	RemoveMailbox bool `json:"remove_mailbox,omitempty"`
	// RemovePublicNumbers lose their routes to the user alone.
	RemovePublicNumbers []string `json:"remove_public_numbers,omitempty"`
}

// IsZero reports whether d changes nothing.
func (d UserDetails) IsZero() bool {
	return d.Mailbox == nil && d.Caller == nil && d.Services == nil && d.Site == "" && !d.RemoveMailbox && len(d.PublicNumbers)+len(d.RemovePublicNumbers) == 0
}

// DetailCounts says how many details a merge has changed. A PIN counts whenever it is given,
// since only its hash is stored.
type DetailCounts struct {
	Mailboxes     int `json:"mailboxes,omitempty"`
	PINs          int `json:"pins,omitempty"`
	Callers       int `json:"callers,omitempty"` // classes, caller ids and limits
	Services      int `json:"services,omitempty"`
	PublicNumbers int `json:"public_numbers,omitempty"`
	Sites         int `json:"sites,omitempty"`
}

// Intent makes an update the only one of its merge, and strict: a detail that is refused
// fails it, where an import gets a warning.
type Intent string

// The intents.
const (
	// AddUser refuses a number that is taken. It goes on with a subscriber that has the same
	// secret or LockedCredentials, and the same name, so that it can be repeated.
	AddUser Intent = "add"
	// SetUser refuses a subscriber that is not stored.
	SetUser Intent = "set"
)

// MaxNameLength is the limit of a user's name, in characters.
const MaxNameLength = 64

// CheckName accepts as a user's name one line in any script, and "".
func CheckName(name string) error {
	if n := utf8.RuneCountInString(name); n > MaxNameLength {
		return Errorf(Invalid, "the name has %d characters", n).Advise(fmt.Sprintf("write at most %d", MaxNameLength))
	}
	for _, r := range name {
		// Persian and the Indic scripts need the joiners.
		if r == utf8.RuneError || !unicode.IsGraphic(r) && !unicode.Is(unicode.Join_Control, r) {
			return Errorf(Invalid, "the name %q is not one line of text", name).Advise("write it in UTF-8, without line ends and control characters")
		}
	}
	return nil
}

// MergeUser merges one update that has an Intent.
func (c *Client) MergeUser(ctx context.Context, u SubscriberUpdate, dryRun bool) (MergeResult, error) {
	if err := u.Check(); err != nil { // JSON would replace what is not UTF-8
		return MergeResult{}, err
	}
	return c.merge(ctx, []SubscriberUpdate{u}, dryRun, nil)
}
