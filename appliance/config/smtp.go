package config

import (
	"errors"

	"bellwether/media/mediaserver/email"
)

// SMTP is the mail server for the messages of web visitors. The zero value is none.
type SMTP struct {
	Server         string // HOST[:PORT]
	From           string
	User, Password string
	CA             string // PEM file
}

// MailServer returns SMTP without its CA. The port says how TLS begins.
func (w *WebCall) MailServer() (s email.Server) {
	if w.SMTP.Server != "" {
		s.From, s.User, s.Password = w.SMTP.From, w.SMTP.User, w.SMTP.Password
		s.Address, s.TLS = email.Locate(w.SMTP.Server, "")
	}
	return s
}

func (w *WebCall) checkSMTP(problem func(key, what, write string)) {
	switch s := w.SMTP; {
	case s == SMTP{}:
	case s.Server == "":
		problem("smtp_server", "is missing beside the other smtp_ keys", "write one such as smtp.example.org:587")
	case s.From == "":
		problem("smtp_server", "needs webcall.smtp_from", "write the sender's address, such as web@example.org")
	case (s.User == "") != (s.Password == ""):
		problem("smtp_server", "has only one of webcall.smtp_user and webcall.smtp_password", "write both, or neither")
	default:
		if err := w.MailServer().Check(); err != nil {
			problem("smtp_server", "is not usable", err.Error())
		}
	}
}

func emailAddress(s string) (string, error) {
	if email.CheckAddress(s) != nil {
		return "", errors.New("is not an e-mail address")
	}
	return s, nil
}
