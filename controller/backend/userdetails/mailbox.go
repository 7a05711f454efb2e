package userdetails

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver"
)

func (m *merger) ask(ctx context.Context, q api.MediaQuery) (b api.Mailbox, _ error) {
	reply, err := m.Media(ctx, q)
	if err != nil {
		return b, err
	}
	encoded, err := json.Marshal(reply) // a worker's is JSON already
	return b, cmp.Or(err, json.Unmarshal(encoded, &b))
}

// stored returns the mailbox of a row, which is not Enabled if there is none.
func (m *merger) stored(ctx context.Context, r *row) (api.Mailbox, error) {
	b, err := m.ask(ctx, api.MediaQuery{Op: api.ShowMailbox, User: r.identity})
	if e, ok := errors.AsType[*api.Error](err); ok && e.Message == api.NoVoicemailWorker || !b.SetAsideUntil.IsZero() {
		return api.Mailbox{}, nil
	}
	return b, err
}

func (m *merger) mergeMailbox(ctx context.Context, r *row) error {
	if r.Details.Mailbox == nil && !r.Details.RemoveMailbox {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	old, err := m.stored(ctx, r)
	switch {
	case err != nil:
		return m.judge(r, "mailbox", err)
	case r.Details.RemoveMailbox == old.Enabled && !r.Overwrites("mailbox"):
		m.noteKept(r, "mailbox")
		return nil
	case r.Details.RemoveMailbox:
		return m.judge(r, "mailbox", m.removeMailbox(ctx, r, old))
	}
	change := *r.Details.Mailbox
	if old.Enabled {
		change = m.withoutKept(r, old, change)
		var removes bool
		if change, removes = withoutBarredMail(old, change, r.BarredEmail); removes {
			r.tightened = append(r.tightened, "email")
		}
	}
	// A wrong PIN or address does not cost an imported user the mailbox.
	badPIN, badEmail := mediaserver.CheckMailboxChange(api.MailboxChange{PIN: change.PIN}), mediaserver.CheckMailboxChange(api.MailboxChange{Email: change.Email})
	if err := cmp.Or(m.judge(r, "PIN", badPIN), m.judge(r, "e-mail address", badEmail)); err != nil {
		return err
	}
	if badPIN != nil {
		change.PIN = ""
	}
	if badEmail != nil {
		change.Email, change.EmailOnly = nil, nil
	}
	return m.judge(r, "mailbox", m.setMailbox(ctx, r, old, change))
}

// withoutKept returns the part of a change that a row may make to a stored mailbox.
func (m *merger) withoutKept(r *row, old api.Mailbox, c api.MailboxChange) api.MailboxChange {
	if r.Overwrites(api.OverwriteAll) {
		return c
	}
	var allowed api.MailboxChange
	if r.Overwrites("pin") {
		allowed.PIN, allowed.LockPIN = c.PIN, c.LockPIN
	} else if c.PIN != "" || c.LockPIN {
		m.noteKept(r, "pin")
	}
	if r.Overwrites("email") {
		allowed.Email = c.Email
	} else if len(r.BarredEmail) == 0 && differs(old, api.MailboxChange{Email: c.Email}) {
		m.noteKept(r, "email")
	}
	if r.Overwrites("email_only") {
		allowed.EmailOnly = c.EmailOnly
	} else if differs(old, api.MailboxChange{EmailOnly: c.EmailOnly}) {
		m.noteKept(r, "email_only")
	}
	return allowed
}

func (m *merger) setMailbox(ctx context.Context, r *row, old api.Mailbox, change api.MailboxChange) error {
	change.LockPIN = change.LockPIN && !old.HasPIN                 // a PIN that has been set since is better than none
	if err := mediaserver.CheckMailboxChange(change); err != nil { // before it adds workers
		return err
	}
	changed := differs(old, change)
	if !m.dryRun && (changed || change.PIN != "") {
		b, err := m.ask(ctx, api.MediaQuery{Op: api.SetMailbox, User: r.identity, Mailbox: change})
		if err != nil {
			return err
		}
		if b.TrivialPIN {
			m.warn(r, "trivial_pin", fmt.Sprintf("the PIN of %s is too simple to hear the messages from outside", dialplan.UserOf(r.identity)))
		}
		if len(b.AddedWorkers) > 0 {
			m.result.AddedWorkers = b.AddedWorkers
		}
	}
	e := m.expected[r.identity]
	e.Mailbox = true // a node learns of it a moment after its worker
	m.expected[r.identity] = e
	if changed {
		m.result.Details.Mailboxes++
		r.changes = append(r.changes, "mailbox")
	}
	if change.PIN != "" {
		m.result.Details.PINs++
		r.changes = append(r.changes, "PIN")
	}
	return nil
}

// differs reports whether a change may make more of a mailbox than a new PIN.
func differs(b api.Mailbox, c api.MailboxChange) bool {
	other := func(given, stored int) bool { return given != 0 && given != stored }
	return !b.Enabled || other(c.RingSeconds, b.RingSeconds) || other(c.MaxMessages, b.MaxMessages) || other(c.RetentionDays, b.RetentionDays) ||
		c.Greeting != nil || c.StockGreeting && b.OwnGreeting || c.Members != nil && !slices.Equal(c.Members, b.Members) ||
		c.Email != nil && !slices.Equal(slices.Sorted(slices.Values(c.Email)), slices.Sorted(slices.Values(b.Email))) ||
		c.EmailOnly != nil && *c.EmailOnly != b.EmailOnly || c.LockPIN
}

func (m *merger) removeMailbox(ctx context.Context, r *row, old api.Mailbox) error {
	switch user := dialplan.UserOf(r.identity); {
	case !old.Enabled:
		return nil
	case len(old.Messages) > 0:
		return api.Errorf(api.Conflict, "that of %s has messages", user).Advise("delete it with them by 'bellwether voicemail remove " + api.ShellQuote(user) + "'")
	case !m.dryRun:
		if _, err := m.Media(ctx, api.MediaQuery{Op: api.RemoveMailbox, User: r.identity}); err != nil {
			return err
		}
	}
	m.result.Details.Mailboxes++
	r.changes = append(r.changes, "no mailbox")
	return nil
}
