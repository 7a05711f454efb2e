package email_test

import (
	"errors"
	"mime"
	"net"
	"strings"
	"testing"

	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
)

func TestAMailArrivesAndItsSubjectStaysText(t *testing.T) {
	for _, mode := range []string{email.StartTLS, email.ImplicitTLS} {
		server := emailtest.Start(t, mode)
		for subject, want := range map[string]string{
			"Jürgen\r\nBcc: eve@example.org": "Jürgen Bcc: eve@example.org",
			"=?utf-8?q?a=0D=0A?=":            "= ?utf-8?q?a=0D=0A?=",
		} {
			m := email.Mail{ID: "m1", To: "alice@example.org", Subject: subject, Text: ".\n", FileName: "a.wav", WAV: []byte("RIFF\x00\xff")}
			if err := (email.Client{}).Send(t.Context(), server.Server, m); err != nil {
				t.Fatal(mode, err)
			}
			got := server.Next()
			decoded, _ := new(mime.WordDecoder).DecodeHeader(got.Get("Subject"))
			if decoded != want || got.Get("Bcc") != "" || got.Get("Message-ID") != "<m1@example.org>" || string(got.WAV) != string(m.WAV) {
				t.Errorf("%s: got %q", mode, got)
			}
		}
	}
}

func TestAFailureNamesItsCause(t *testing.T) {
	server := emailtest.Start(t, email.StartTLS)
	for _, tt := range []struct {
		want    string
		change  func(*email.Server)
		refused bool
	}{
		{"no such user", func(*email.Server) {}, true},
		{"authenticate first", func(s *email.Server) { s.User = "" }, true},
		{"wrong password ***", func(s *email.Server) { s.Password = "a guess" }, false},
		{"refuses the login", func(s *email.Server) { s.Password = "a guess" }, false},
		{"is not trusted", func(s *email.Server) { s.CA = "" }, false},
		{"is not trusted", func(s *email.Server) { s.CA = emailtest.New(t, s.Address, s.TLS).CA }, false},
		{"does not begin with TLS", func(s *email.Server) { s.TLS = email.ImplicitTLS }, false},
		{"does not support STARTTLS", func(s *email.Server) { s.Address = emailtest.Start(t, "none").Address }, false},
	} {
		s := server.Server
		tt.change(&s)
		err := email.Client{}.Send(t.Context(), s, email.Mail{ID: "m1", To: emailtest.Unknown})
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "\n") || errors.Is(err, email.ErrRefused) != tt.refused {
			t.Errorf("got %v, want %q", err, tt.want)
		}
	}
}

func TestARelayOnThisMachineNeedsNoCertificate(t *testing.T) {
	for _, mode := range []string{email.StartTLS, "none"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		relay := emailtest.New(t, l.Addr().String(), mode)
		relay.User = ""
		relay.Serve(l)
		s := email.Server{Address: relay.Address, TLS: email.StartTLS, From: relay.From}
		if err := (email.Client{}).Send(t.Context(), s, email.Mail{ID: "m1", To: "a@müller.example"}); err != nil {
			t.Fatal(mode, err)
		}
		if to := relay.Next().Get("To"); to != "<a@xn--mller-kva.example>" {
			t.Errorf("the mail is to %s", to)
		}
		if err := (email.Client{}).Send(t.Context(), s, email.Mail{ID: "m2", To: emailtest.Greylisted}); err == nil || !strings.Contains(err.Error(), "a later try may succeed") {
			t.Errorf("greylisting gives %v", err)
		}
	}
}
