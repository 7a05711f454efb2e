// Package emailtest is an SMTP server for tests, with a certificate of its own. Unless its User is
// removed, it takes mail only over TLS after a login. It refuses Unknown, defers Greylisted, and relays nothing.
package emailtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
)

// The addresses that the server refuses, for good and for now.
const (
	Unknown    = "nobody@example.org"
	Greylisted = "later@example.org"
)

// Mail is one that the server has taken.
type Mail struct {
	mail.Header
	Text string // of a mail without an attachment
	WAV  []byte
}

// Server has the settings that reach it.
type Server struct {
	email.Server
	Mails chan Mail

	t   *testing.T
	tls *tls.Config
}

// New returns a server for an IP address and port, which does not listen yet.
func New(t *testing.T, address, mode string) *Server {
	host, _, _ := net.SplitHostPort(address)
	key := ed25519.NewKeyFromSeed([]byte((rand.Text() + rand.Text())[:ed25519.SeedSize]))
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(host)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return &Server{
		Server: email.Server{
			Address: address, TLS: mode, From: "pbx@example.org", User: "pbx", Password: "the mail password",
			CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		},
		Mails: make(chan Mail, 100), t: t, tls: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}},
	}
}

// Start returns a server that listens on loopback.
func Start(t *testing.T, mode string) *Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(t, l.Addr().String(), mode)
	s.Serve(l)
	return s
}

// Serve takes connections until the test ends. With an unknown mode it offers no TLS.
func (s *Server) Serve(l net.Listener) {
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &session{server: s}, nil }))
	switch server.ErrorLog = log.New(io.Discard, "", 0); s.TLS {
	case email.ImplicitTLS:
		l = tls.NewListener(l, s.tls)
	case email.StartTLS:
		server.TLSConfig = s.tls
	}
	go func() { _ = server.Serve(l) }()
	s.t.Cleanup(func() { _, _ = server.Close(), l.Close() })
}

// Settings returns the change that has a media server use this server.
func (s *Server) Settings() api.VoicemailSettingsChange {
	return api.VoicemailSettingsChange{SMTPServer: &s.Address, SMTPTLS: &s.TLS, SMTPFrom: &s.From, SMTPUser: &s.User, SMTPPassword: s.Password, SMTPCA: &s.CA}
}

// Next waits for a mail.
func (s *Server) Next() (m Mail) {
	s.t.Helper()
	select {
	case m = <-s.Mails:
	case <-time.After(2 * time.Minute):
		s.t.Fatal("no mail came")
	}
	return m
}

type session struct {
	server   *Server
	loggedIn bool
}

func (*session) Reset()                   {}
func (*session) Logout() error            { return nil }
func (*session) AuthMechanisms() []string { return []string{sasl.Plain} }

// Auth repeats a wrong password, as a careless server may.
func (s *session) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if s.loggedIn = user == s.server.User && password == s.server.Password; !s.loggedIn {
			return &smtp.SMTPError{Code: 535, Message: "wrong password " + password}
		}
		return nil
	}), nil
}

func (s *session) Mail(string, *smtp.MailOptions) error {
	if !s.loggedIn && s.server.User != "" {
		return smtp.ErrAuthRequired
	}
	return nil
}

func (*session) Rcpt(to string, _ *smtp.RcptOptions) error {
	switch to {
	case Unknown:
		return &smtp.SMTPError{Code: 550, Message: "no such user"}
	case Greylisted:
		return &smtp.SMTPError{Code: 450, Message: "greylisted"}
	}
	return nil
}

func (s *session) Data(r io.Reader) error {
	msg, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	wav, err := attachment(msg)
	var text []byte
	if err == nil && wav == nil {
		text, err = io.ReadAll(quotedprintable.NewReader(msg.Body))
	}
	if err == nil {
		s.server.Mails <- Mail{msg.Header, string(text), wav}
	}
	return err
}

func attachment(msg *mail.Message) ([]byte, error) {
	_, params, err := mime.ParseMediaType(msg.Header.Get("Content-Type"))
	if params["boundary"] == "" {
		return nil, err
	}
	for parts := multipart.NewReader(msg.Body, params["boundary"]); ; {
		part, err := parts.NextPart()
		if err != nil {
			return nil, errors.Join(errors.New("no part is audio/wav"), err)
		}
		if kind, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type")); kind == "audio/wav" {
			return io.ReadAll(base64.NewDecoder(base64.StdEncoding, part))
		}
	}
}
