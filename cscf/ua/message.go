package ua

import (
	"crypto/rand"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// Message sends a MESSAGE (RFC 3428), which edit completes: inside the dialog or, once the peer
// has refused the method there, outside it to uri. done gets the final response.
func (s *Session) Message(uri string, edit func(*sipmsg.Message), done func(dialog.Response)) {
	if s.messagesOutside {
		s.MessageTo(uri, edit, done)
		return
	}
	s.Send("MESSAGE", edit, func(r dialog.Response) {
		if s.messagesOutside = r.Status() == 405 || r.Status() == 501; s.messagesOutside && s.state.Phase != Ended {
			s.Message(uri, edit, done)
		} else {
			done(r)
		}
	})
}

// MessageTo sends a MESSAGE outside the dialog. From has no display name: Asterisk would drop its
// quotes, and then read it as a part of the URI.
func (s *Session) MessageTo(uri string, edit func(*sipmsg.Message), done func(dialog.Response)) {
	d := s.cfg.Account.New(rand.Text(), "", uri)
	s.sendIn(&d, "MESSAGE", edit, done)
}
