package voicemailworker

import (
	"slices"

	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

func (s *store) newMailer() *voicemail.Mailer {
	return voicemail.NewMailer(voicemail.MailerConfig{
		Store: s, Log: s.env.Log, Options: s.options, Pending: s.unmailed, Send: email.Client{Machine: s.env.Machine}.Send,
		NameOf: func(user string) string { return s.env.State().NameOf(user) },
	})
}

func (s *store) options() options.Options { return options.Read(s.records(options.Key)) }

// unmailed is voicemail.MailerConfig.Pending.
func (s *store) unmailed() []string { return s.keysWith(voicemail.IsDelivery) }

// keysWith returns the keys that have a record with such a name.
func (s *store) keysWith(match func(name string) bool) (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, records := range s.keys {
		if slices.ContainsFunc(records, func(r record) bool { return match(r.name) }) {
			keys = append(keys, key)
		}
	}
	return keys
}
