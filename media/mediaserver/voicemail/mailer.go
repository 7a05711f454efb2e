package voicemail

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
)

// mailScan is how often a Mailer looks for deliveries that it has inherited.
const mailScan = 30 * time.Second

// MailerConfig is what a Mailer needs of its host.
type MailerConfig struct {
	Store   kv.Store
	Log     *slog.Logger
	Options func() options.Options
	// Pending returns the keys that have a Delivery and that this host serves.
	Pending func() []string
	Send    func(context.Context, email.Server, email.Mail) error
	// NameOf returns the name of a mailbox's user, or "".
	NameOf func(user string) string
}

// Mailer sends each message at least once to the addresses of its mailbox. Its queue is the
// store. It is safe for concurrent use.
type Mailer struct {
	cfg     MailerConfig
	wake    chan struct{} // capacity 1
	backlog atomic.Pointer[backlog]
}

// backlog is the deliveries that have failed.
type backlog struct {
	messages int
	cause    string
}

// NewMailer returns a Mailer that waits for Run.
func NewMailer(cfg MailerConfig) *Mailer {
	m := &Mailer{cfg: cfg, wake: make(chan struct{}, 1)}
	m.backlog.Store(new(backlog))
	return m
}

// Wake says that a delivery or the options have changed. It does not block.
func (m *Mailer) Wake() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Written is Wake if some records that were stored concern the Mailer.
func (m *Mailer) Written(records []kv.Record) {
	if slices.ContainsFunc(records, func(r kv.Record) bool { return IsDelivery(r.Name) || r.Name == kv.OptionsName }) {
		m.Wake()
	}
}

// Report adds the deliveries that have failed to the report on a store.
func (m *Mailer) Report(s api.VoicemailStorage) api.VoicemailStorage {
	b := m.backlog.Load()
	s.Unmailed, s.EmailError = b.messages, b.cause
	return s
}

// Run delivers until ctx ends.
func (m *Mailer) Run(ctx context.Context) {
	var down outage
	for pause := time.Second; ; {
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		case <-time.After(pause):
		}
		r := round{MailerConfig: m.cfg, pause: mailScan, down: &down}
		for _, key := range m.cfg.Pending() {
			r.serve(ctx, key)
		}
		m.backlog.Store(&r.backlog)
		select { // a round's own writes wake it, also those that fail
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
		pause = r.pause - time.Second
	}
}

// round is one pass over the deliveries.
type round struct {
	MailerConfig
	backlog backlog
	pause   time.Duration // until the next is due
	down    *outage
}

// outage is the backoff of a server that takes no mail at all. With one for each message, a wrong
// password would get the account locked.
type outage struct {
	Delivery // only its tries
	cause    error
}

func (r *round) serve(ctx context.Context, key string) {
	reading, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	b, err := Open(reading, r.Store, key)
	if err != nil || !b.Enabled || IsSetAside(key) {
		return
	}
	for _, m := range b.Messages {
		d := m.Delivery
		if d == nil || ctx.Err() != nil {
			continue
		}
		o := r.Options()
		if d.wait(time.Now(), o.Changed) <= 0 && r.try(ctx, o.SMTP, b, m) {
			continue
		}
		if r.pause = min(r.pause, d.wait(time.Now(), o.Changed)); d.Error != "" {
			r.backlog = backlog{r.backlog.messages + 1, d.Error}
		}
	}
}

// try reports whether the delivery has ended. The try is stored first, so a store that takes no
// writes causes no flood of mails.
func (r *round) try(ctx context.Context, server email.Server, b *Mailbox, m Message) bool {
	d := m.Delivery
	d.Tries++
	if err := b.saveDelivery(ctx, m); err != nil {
		d.Error = err.Error()
		return false
	}
	err := r.send(ctx, server, b, m)
	if err == nil {
		err = b.endDelivery(ctx, m)
	}
	if err == nil {
		r.Log.Info("voicemail sent by e-mail", "mailbox", b.User, "id", m.ID, "addresses", len(b.Email))
		return true
	}
	if d.Error == "" && ctx.Err() == nil {
		r.Log.Warn("voicemail not sent by e-mail yet; retrying", "mailbox", b.User, "id", m.ID, "err", err)
	}
	if d.Error = err.Error(); ctx.Err() == nil {
		_ = b.saveDelivery(ctx, m) // at worst, an address gets the mail again
	}
	return false
}

// send mails each address by itself, so that a wrong one holds up no other.
func (r *round) send(ctx context.Context, server email.Server, b *Mailbox, m Message) (refusal error) {
	d := m.Delivery
	d.Sent = slices.DeleteFunc(d.Sent, func(to string) bool { return !slices.Contains(b.Email, to) })
	due := slices.DeleteFunc(slices.Clone(b.Email), func(to string) bool { return slices.Contains(d.Sent, to) })
	switch {
	case len(due) == 0:
		return nil
	case server.Address == "":
		return options.ErrNoServer
	case r.down.wait(time.Now(), r.Options().Changed) > 0:
		return r.down.cause
	}
	mail, err := b.mailOf(ctx, m, r.NameOf(b.User))
	if err != nil {
		return err
	}
	for _, mail.To = range due {
		switch err := r.Send(ctx, server, mail); {
		case err == nil:
			d.Sent, *r.down = append(d.Sent, mail.To), outage{}
		case errors.Is(err, email.ErrRefused):
			refusal = cmp.Or(refusal, err)
		default:
			*r.down = outage{Delivery{Tries: r.down.Tries + 1, Tried: time.Now()}, err}
			return err
		}
	}
	return refusal
}
