package mediaserver

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// greetingFile is the name of a mailbox's own greeting in an export.
const greetingFile = "greeting.wav"

var _ api.MediaConfigSource = Admin{}

// ExportMedia implements api.MediaConfigSource.
func (a Admin) ExportMedia(ctx context.Context, q api.MediaListQuery) (page api.MediaConfigPage, err error) {
	type row struct {
		mailbox   *voicemail.Mailbox
		attendant string
	}
	var rows []row
	rows, page.Next, err = list(ctx, a.Store, q, func(key string, records []kv.Record) (r row, _ bool) {
		if b := voicemail.Read(a.Store, key, records); b.Enabled && !voicemail.IsSetAside(key) {
			r.mailbox = b
		}
		if attendant.Exists(records) {
			r.attendant = key
		}
		return r, r != row{}
	})
	if err != nil {
		return page, err
	}
	for _, r := range rows {
		if r.mailbox != nil {
			page.Mailboxes = append(page.Mailboxes, a.storedMailbox(ctx, r.mailbox))
		}
		if r.attendant == "" {
			continue
		}
		at, err := attendant.Load(ctx, a.Store, r.attendant)
		if err != nil {
			return page, attendantError(r.attendant, err)
		}
		page.Attendants = append(page.Attendants, a.storedAttendant(ctx, at))
	}
	if q.After != "" {
		return page, nil
	}
	o, err := options.Load(ctx, a.Store)
	page.Voicemail, page.SMTPPasswordMissing = configOf(o), o.SMTP.Password == email.MissingPassword
	page.OperatorProblem = a.problem(ctx, o.Marks, o.Operator)
	return page, coded(api.Unavailable, err)
}

// unless returns a value, or zero if that is the default.
func unless[T comparable](standard, value T) (zero T) {
	if value == standard {
		return zero
	}
	return value
}

func (a Admin) storedMailbox(ctx context.Context, b *voicemail.Mailbox) api.StoredMailbox {
	c := settingsOf(b.Settings)
	c.User, c.Email, c.EmailOnly, c.Members = b.User, b.Email, b.EmailOnly, b.CurrentMembers(a.holders(ctx))
	if b.HasPIN() {
		c.PIN = new(api.Secret)
	}
	if b.Greeting.Size > 0 {
		c.Greeting = greetingFile
	}
	return api.StoredMailbox{ConfigMailbox: c, Messages: len(b.Messages), PINMissing: b.PINMissing()}
}

func settingsOf(s voicemail.Settings) api.ConfigMailbox {
	d := voicemail.DefaultSettings()
	return api.ConfigMailbox{
		Ring: api.Seconds(unless(d.RingSeconds, s.RingSeconds)), MaxMessages: unless(d.MaxMessages, s.MaxMessages), KeepDays: unless(d.RetentionDays, s.RetentionDays),
	}
}

func (a Admin) storedAttendant(ctx context.Context, at *attendant.Attendant) api.ConfigAttendant {
	c := api.ConfigAttendant{Number: at.Number, Menu: at.Text, Prompts: map[string][]byte{}}
	for name := range at.Prompts {
		c.Prompts[name] = nil
	}
	targets, marks := at.MarkedTargets()
	for _, target := range targets {
		if a.problem(ctx, marks, target) != "" {
			c.Ended = append(c.Ended, target)
		}
	}
	return c
}

func configOf(o options.Options) api.ConfigVoicemail {
	c := api.ConfigVoicemail{
		Operator: o.Operator, Language: unless(api.PromptLanguages()[0], o.Language),
		SMTPServer: o.SMTP.Address, SMTPFrom: o.SMTP.From, SMTPUser: o.SMTP.User, SMTPCA: o.SMTP.CA,
	}
	if o.SMTP.Address != "" {
		_, byPort := email.Locate(o.SMTP.Address, "")
		c.SMTPTLS = unless(byPort, o.SMTP.TLS)
	}
	if o.SMTP.User != "" {
		c.SMTPPassword = new(api.Secret)
	}
	return c
}

// CompareMedia implements api.MediaConfigSource.
func (a Admin) CompareMedia(ctx context.Context, q api.MediaQuery) (d api.MediaDifferences, _ error) {
	if password := q.Settings.SMTPPassword; password != "" {
		o, err := options.Load(ctx, a.Store)
		return api.MediaDifferences{SMTPPassword: password != o.SMTP.Password}, coded(api.Unavailable, err)
	}
	b, err := voicemail.Open(ctx, a.Store, q.User)
	if err != nil {
		return d, coded(api.Unavailable, err)
	}
	d.PIN = q.Mailbox.PIN != "" && !b.IsPIN(q.Mailbox.PIN)
	d.Greeting = q.Mailbox.Greeting != nil && !a.isAudio(ctx, b.Greeting, q.Mailbox.Greeting)
	if len(q.Attendant.Files) == 0 {
		return d, nil
	}
	at, err := attendant.Load(ctx, a.Store, q.User)
	if err != nil {
		return d, attendantError(q.User, err)
	}
	for _, name := range slices.Sorted(maps.Keys(q.Attendant.Files)) {
		if !a.isAudio(ctx, at.Prompts[name], q.Attendant.Files[name]) {
			d.Prompts = append(d.Prompts, name)
		}
	}
	return d, nil
}

// isAudio reports whether storing a WAV file would give the samples of a blob. One that cannot be read differs.
func (a Admin) isAudio(ctx context.Context, b kv.Blob, file []byte) bool {
	stored, unread := b.Read(ctx, a.Store)
	pcm, err := wav.Decode(file, attendant.MaxPrompt)
	return unread == nil && err == nil && slices.Equal(g711.PCMU.Decode(nil, stored), g711.PCMU.Decode(nil, g711.PCMU.Encode(nil, pcm)))
}

// MailboxOf returns the change that makes a mailbox as a configuration says, but for its PIN,
// and what an export then has of it. The members are canonical.
func MailboxOf(c api.ConfigMailbox) (api.MailboxChange, api.ConfigMailbox, error) {
	d := voicemail.DefaultSettings()
	change := api.MailboxChange{
		RingSeconds: cmp.Or(int(c.Ring), d.RingSeconds), MaxMessages: cmp.Or(c.MaxMessages, d.MaxMessages), RetentionDays: cmp.Or(c.KeepDays, d.RetentionDays),
		Email: append([]string{}, c.Email...), EmailOnly: &c.EmailOnly, Members: append([]string{}, c.Members...),
		Greeting: c.Audio, StockGreeting: c.Greeting == api.StockGreeting,
	}
	set := func(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
	next := settingsOf(mailboxChange(change).Settings)
	next.User, next.Email, next.EmailOnly, next.Members = c.User, set(c.Email), c.EmailOnly, set(c.Members)
	if c.Audio != nil {
		if _, err := wav.Decode(c.Audio, voicemail.MaxGreeting); err != nil {
			return change, next, api.Errorf(api.Invalid, "greeting: %v", err)
		}
		next.Greeting = greetingFile
	}
	return change, next, CheckMailboxChange(change)
}

// VoicemailOf returns the change that makes the settings as a configuration says, and what an
// export then has of them. Without a password, that of an account is missing.
func VoicemailOf(c api.ConfigVoicemail, password string) (api.VoicemailSettingsChange, api.ConfigVoicemail, error) {
	change := api.VoicemailSettingsChange{
		Operator: &c.Operator, Language: &c.Language, SMTPServer: &c.SMTPServer, SMTPTLS: &c.SMTPTLS,
		SMTPFrom: &c.SMTPFrom, SMTPUser: &c.SMTPUser, SMTPCA: &c.SMTPCA, SMTPPassword: password,
	}
	if c.SMTPServer == "" && c.SMTPTLS+c.SMTPFrom+c.SMTPUser+c.SMTPCA != "" {
		return change, c, api.Errorf(api.Invalid, "there are settings of a mail server, but no smtp-server").Advise("add it, or leave them out")
	}
	if c.SMTPUser != "" && password == "" {
		change.SMTPPassword = email.MissingPassword
	}
	o, err := options.Options{}.With(change)
	return change, configOf(o), coded(api.Invalid, err)
}
