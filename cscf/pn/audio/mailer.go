package audio

import (
	"slices"

	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// The owner of a mailbox sends its messages by e-mail. Every PN keeps the options.

func (a *Audio) newMailer() *voicemail.Mailer {
	m := voicemail.NewMailer(voicemail.MailerConfig{
		Store: a.dir, Log: a.cfg.Log, Options: a.MediaOptions, Pending: a.unmailed, Send: email.Client{Machine: a.cfg.Machine}.Send,
		NameOf: func(user string) string { return a.dir.State().NameOf(user) },
	})
	a.dir.WatchShared(func(key string) {
		if key == options.Key {
			m.Wake()
		}
	})
	return m
}

func (a *Audio) MediaOptions() options.Options { return options.Read(a.dir.Shared(options.Key)) }

// Expendable is that of chord.Config: a deleted message may return, so that its user can still register.
func Expendable(name string) bool { return voicemail.IsMessage(name) || voicemail.IsDelivery(name) }

func (a *Audio) unmailed() []string { return a.keysWith(voicemail.IsDelivery) }

// keysWith returns the keys that this PN owns, and that have a record with such a name.
func (a *Audio) keysWith(match func(name string) bool) (keys []string) {
	for _, r := range a.peers.Ring.Select(func(_, name string) bool { return match(name) }) {
		keys = append(keys, r.Key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
