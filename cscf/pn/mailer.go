package pn

import (
	"slices"

	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// The owner of a mailbox sends its messages by e-mail. Every PN keeps the options.

func (p *PN) newMailer() *voicemail.Mailer {
	m := voicemail.NewMailer(voicemail.MailerConfig{
		Store: p, Log: p.cfg.Log, Options: p.mediaOptions, Pending: p.unmailed, Send: email.Client{Machine: p.cfg.Machine}.Send,
		NameOf: func(user string) string { return p.state().NameOf(user) },
	})
	p.WatchShared(func(key string) {
		if key == options.Key {
			m.Wake()
		}
	})
	return m
}

func (p *PN) mediaOptions() options.Options { return options.Read(p.Shared(options.Key)) }

func (p *PN) unmailed() (keys []string) {
	for _, r := range p.ring.Select(func(_, name string) bool { return voicemail.IsDelivery(name) }) {
		if _, err := p.ring.Get(r.Key); err == nil {
			keys = append(keys, r.Key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
