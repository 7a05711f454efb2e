package voicemailworker

import (
	"time"

	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/media/mediaserver/voicemail"
)

// startLamps publishes the message counts of a store to the S-CSCFs. It must precede the first write.
func startLamps(s *store) *mwi.Publisher {
	env := s.env
	publisher := mwi.NewPublisher(mwi.Config{
		Group: env.Group.ID, State: env.State, Serving: env.Serving, After: env.After, Query: env.Query,
		Read: s.summary,
		Members: func(mailbox string) []string {
			return voicemail.CurrentMembers(s.records(mailbox), env.State().HolderOf)
		},
	}, s.users())
	s.written = publisher.Refresh
	return publisher
}

// changed follows each write of a key, without mu.
func (s *store) changed(key string) {
	if s.written != nil && isUser(key) {
		s.written(key)
	}
}

func (s *store) summary(mailbox string) (document.Summary, time.Duration) {
	if voicemail.IsSetAside(mailbox) {
		return document.Summary{}, 0
	}
	return voicemail.Summary(s.records(mailbox))
}
