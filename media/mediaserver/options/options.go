// Package options keeps the settings that all mailboxes and attendants share, as one record of a
// kv.Store, so that they are replicated and backed up with them.
//
// Invariants: only valid settings are stored. View omits the password, and the password is never
// kept for another server.
//
// Failure modes: of two simultaneous changes the later wins. A damaged record gives the defaults.
package options

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/kv"
)

// Key has the record.
const Key = "media"

// ErrNoServer means that there is no SMTP server.
var ErrNoServer = errors.New("no mail server is set; see bellwether voicemail configure")

// Options are stored. The zero value has the defaults.
type Options struct {
	Operator string       `json:"operator,omitempty"` // a number
	Language string       `json:"language,omitempty"`
	SMTP     email.Server `json:"smtp,omitzero"`
	Changed  time.Time    `json:"changed"`

	Marks state.Names `json:"marks,omitempty"` // of the operator
}

// Read returns the options among the records of Key.
func Read(records []kv.Record) (o Options) {
	if r, found := kv.Find(records, kv.OptionsName); !found || json.Unmarshal(r.Value, &o) != nil {
		return Options{}
	}
	return o
}

// Load reads the options of a store.
func Load(ctx context.Context, store kv.Records) (Options, error) {
	records, err := store.Get(ctx, Key)
	if err != nil {
		return Options{}, fmt.Errorf("read the voicemail settings: %w", err)
	}
	return Read(records), nil
}

// Save stores the options.
func (o Options) Save(ctx context.Context, store kv.Records) error {
	o.Changed = time.Now().UTC()
	value, _ := json.Marshal(o) // its types always encode
	if err := store.Put(ctx, Key, kv.Record{Name: kv.OptionsName, Value: value}); err != nil {
		return fmt.Errorf("store the voicemail settings: %w", err)
	}
	return nil
}

// View returns what an operator sees.
func (o Options) View() api.VoicemailSettings {
	return api.VoicemailSettings{
		Operator: o.Operator, Language: cmp.Or(o.Language, api.PromptLanguages()[0]),
		SMTPServer: o.SMTP.Address, SMTPTLS: o.SMTP.TLS, SMTPFrom: o.SMTP.From, SMTPUser: o.SMTP.User, SMTPOwnCA: o.SMTP.CA != "",
	}
}

func set(field, to *string) {
	if to != nil {
		*field = strings.TrimSpace(*to)
	}
}

// With returns the options after a change, or what is wrong with it.
func (o Options) With(c api.VoicemailSettingsChange) (Options, error) {
	set(&o.Operator, c.Operator)
	set(&o.Language, c.Language)
	o.Language, o.SMTP = strings.ToLower(o.Language), changeServer(o.SMTP, c)
	operator := state.Target(o.Operator)
	switch _, mailbox := operator.Mailbox(); {
	case mailbox || operator.Validate() != nil:
		return o, fmt.Errorf("the operator %.60q is not a number such as 10 or +4930123456", o.Operator)
	case o.Language != "" && !slices.Contains(api.PromptLanguages(), o.Language):
		return o, fmt.Errorf("there are no prompts in %.20q; give one of %s", o.Language, strings.Join(api.PromptLanguages(), ", "))
	case o.SMTP == email.Server{}:
		return o, nil
	}
	return o, o.SMTP.Check()
}

func changeServer(old email.Server, c api.VoicemailSettingsChange) email.Server {
	s := old
	if set(&s.Address, c.SMTPServer); c.SMTPServer != nil && s.Address == "" {
		return email.Server{}
	}
	if s.Address != old.Address {
		s.TLS = ""
	}
	set(&s.TLS, c.SMTPTLS)
	set(&s.From, c.SMTPFrom)
	set(&s.User, c.SMTPUser)
	set(&s.CA, c.SMTPCA)
	if s.Address != "" {
		s.Address, s.TLS = email.Locate(s.Address, strings.ToLower(s.TLS))
	}
	if c.SMTPPassword != "" || s.Address != old.Address || s.User != old.User || s.CA != old.CA {
		s.Password = c.SMTPPassword
	}
	return s
}
