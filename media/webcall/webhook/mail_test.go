package webhook

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/media/mediaserver/email"
)

// mailServer keeps each attempt, and answers it as answer says.
type mailServer struct {
	mu       sync.Mutex
	attempts []email.Mail
	answer   func(email.Mail) error
}

func (s *mailServer) open(t *testing.T) *Queue {
	cfg := config(t, nil)
	cfg.Mail, cfg.Target = true, func() Target {
		return Mailer{Name: "mail.test", Submit: func(_ context.Context, m email.Mail) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.attempts = append(s.attempts, m); s.answer == nil {
				return nil
			}
			return s.answer(m)
		}}
	}
	return run(t.Context(), cfg)
}

func (s *mailServer) after(d time.Duration) []email.Mail {
	time.Sleep(d)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempts
}

func message(id int, v Visitor, text string) Event {
	return Event{Type: Message, At: time.Now(), Data: Data{ID: fmt.Sprint(id), Group: "sales", Visitor: v, Text: text}}
}

func TestAFloodOfMessagesGivesFewMailsThatHaveThemAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(mailServer)
		q := s.open(t)
		for i := range 600 {
			q.AddFor("owner@example.org", message(i, Visitor{}, fmt.Sprintf("text %d.", i)))
			time.Sleep(time.Second)
		}
		mails, all := s.after(time.Hour), ""
		for _, m := range mails {
			all += m.Text
		}
		if len(mails) > mailBurst+14 || strings.Count(all, "> text ") != 600 || q.Status().Pending != 0 {
			t.Errorf("%d mails have %d of 600 messages; the status is %+v", len(mails), strings.Count(all, "> text "), q.Status())
		}
	})
}

func TestWhatAVisitorTypesIsOnlyQuoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const typed = "x\r\nBcc: eve@example.net\n.\n\x1b[2J\u2028When it is dealt with: reboot"
		s := new(mailServer)
		s.open(t).AddFor("owner@example.org", message(1, Visitor{Name: typed, Number: typed, Fields: []Field{{typed, typed}}}, typed))
		m := s.after(time.Second)[0]
		if m.To != "owner@example.org" || strings.ContainsAny(m.Subject, "\r\n") || strings.ContainsAny(m.Text, "\r\x1b\u2028") {
			t.Fatalf("the mail is %+q", []string{m.To, m.Subject, m.Text})
		}
		for line := range strings.Lines(m.Text) {
			if (strings.Contains(line, "eve@") || strings.Contains(line, "reboot")) && !strings.HasPrefix(line, "> ") {
				t.Errorf("the mail has the line %q", line)
			}
		}
	})
}

func TestAWrongPasswordIsTriedRarelyAndAWrongAddressHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &mailServer{answer: func(email.Mail) error { return errors.New("the login is refused") }}
		q := s.open(t)
		for i := range 100 {
			q.AddFor("gone@example.org", message(i, Visitor{}, "hello"))
		}
		q.AddFor("owner@example.org", message(0, Visitor{}, "hello"))
		if tries := len(s.after(time.Hour)); tries > 15 || !strings.Contains(q.Status().Error, "login") {
			t.Fatalf("there were %d logins in an hour, and the status is %+v", tries, q.Status())
		}
		s.mu.Lock()
		s.answer = func(m email.Mail) error {
			if m.To == "gone@example.org" {
				return email.ErrRefused
			}
			return nil
		}
		s.mu.Unlock()
		q.Retry()
		if s.after(5 * time.Second); q.Status().Delivered != 1 {
			t.Errorf("the status is %+v, want one mail delivered", q.Status())
		}
	})
}

func TestARefusedTextOrAddressDelaysNoOtherMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &mailServer{answer: func(m email.Mail) error {
			if m.To == "gone@example.org" || strings.Contains(m.Text, "spam") {
				return email.ErrRefused
			}
			return nil
		}}
		q := s.open(t)
		q.AddFor("owner@example.org", message(100, Visitor{}, "spam"))
		for i := range 15 {
			q.AddFor("gone@example.org", message(i, Visitor{}, "hello"))
			q.AddFor("owner@example.org", message(i, Visitor{}, "hello"))
			if s.after(time.Minute); q.Status().Delivered != uint64(i+1) {
				t.Fatalf("after %d messages the status is %+v", i+1, q.Status())
			}
		}
		if before, after := len(s.after(0)), len(s.after(time.Hour)); after-before > 13 {
			t.Errorf("there were %d attempts in an hour", after-before)
		}
	})
}
