// Package email submits a mail to an SMTP server (RFC 6409). It keeps no queue.
//
// Invariants: neither a password nor a mail is sent before TLS has verified the server, but for
// a mail to a relay on this machine. An error is one line, without the password.
//
// Failure modes: after an error the server may still have taken the mail.
package email

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"github.com/wneessen/go-mail"
	"golang.org/x/net/idna"

	"bellwether/controller/machine"
)

const (
	// Timeout bounds a submission.
	Timeout = 2 * time.Minute

	maxReplies = 1 << 20 // bytes from the server in one connection
	maxError   = 300     // characters

	seeRecipes = "docs/guides/voicemail.md has settings for Microsoft 365, Gmail and Postfix"
)

// ErrRefused means that the server works, and does not take this mail.
var ErrRefused = errors.New("the mail server refuses the mail")

// Mail is a text for one recipient.
type Mail struct {
	ID       string // the left part of the Message-ID
	Sender   string // the name before the server's address; "": Voicemail
	To       string
	Date     time.Time
	Subject  string
	Text     string
	FileName string
	WAV      []byte // nil: no attachment
}

// Client connects from a machine.
type Client struct{ Machine machine.Machine }

// Send submits a mail.
func (c Client) Send(ctx context.Context, s Server, m Mail) error {
	if s.Password == MissingPassword {
		return errors.New("the password of the mail server is missing; set it with 'bellwether voicemail configure --smtp-user NAME'")
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	s.From, m.To = withASCIIDomain(s.From), withASCIIDomain(m.To)
	msg, err := s.compose(m)
	if err != nil {
		return fmt.Errorf("%w: %s", ErrRefused, s.quote(err))
	}
	conn, err := c.Machine.Dial(ctx, net.Dialer{}, "tcp", s.Address)
	if err != nil {
		return fmt.Errorf("connect to the mail server: %s", s.quote(err))
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // the library leaves it open after some errors
	client, err := s.client(limitedConn{conn, io.LimitReader(conn, maxReplies)})
	if err == nil {
		err = client.DialAndSendWithContext(ctx, msg)
	}
	if err == nil || msg.IsDelivered() {
		return nil
	}
	return s.explain(errors.Join(err, ctx.Err()))
}

type limitedConn struct {
	net.Conn
	replies io.Reader
}

func (c limitedConn) Read(b []byte) (int, error) { return c.replies.Read(b) }

func (s Server) domain() string { return s.From[strings.LastIndexByte(s.From, '@')+1:] }

func (s Server) compose(m Mail) (*mail.Msg, error) {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	// A reader would decode an encoded word (RFC 2047) that a caller has put into a name.
	msg.Subject(strings.ReplaceAll(oneLine(m.Subject), "=?", "= ?"))
	msg.SetMessageIDWithValue(m.ID + "@" + s.domain())
	msg.SetDateWithValue(m.Date)
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834
	msg.SetBodyString(mail.TypeTextPlain, m.Text)
	err := errors.Join(msg.FromFormat(cmp.Or(m.Sender, "Voicemail"), s.From), msg.To(m.To))
	if err == nil && m.WAV != nil {
		err = msg.AttachReader(m.FileName, bytes.NewReader(m.WAV), mail.WithFileContentType("audio/wav"))
	}
	return msg, err
}

func (s Server) client(conn net.Conn) (*mail.Client, error) {
	host, _, _ := net.SplitHostPort(s.Address) // it was dialled
	roots, err := s.roots()
	if err != nil {
		return nil, err
	}
	config, policy := &tls.Config{ServerName: host, RootCAs: roots, MinVersion: tls.VersionTLS12}, mail.TLSMandatory
	if s.TLS == ImplicitTLS {
		conn, policy = tls.Client(conn, config), mail.NoTLS
	} else if s.isLocalRelay(conn) {
		config.InsecureSkipVerify, policy = true, mail.TLSOpportunistic
	}
	options := []mail.Option{
		mail.WithTLSConfig(config), mail.WithTLSPolicy(policy), mail.WithTimeout(Timeout), mail.WithHELO(s.domain()),
		mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return conn, nil }),
	}
	if s.User != "" {
		options = append(options, mail.WithUsername(s.User), mail.WithPassword(s.Password),
			mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin))
	}
	return mail.NewClient(host, options...)
}

// isLocalRelay reports whether a connection stays on this machine, and carries no password. Such a
// server often has no certificate, or a self-signed one.
func (s Server) isLocalRelay(conn net.Conn) bool {
	remote, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	return err == nil && remote.Addr().Unmap().IsLoopback() && s.User == "" && s.CA == ""
}

// withASCIIDomain returns an address whose domain is in Punycode (RFC 5891), if it has such a form.
func withASCIIDomain(address string) string {
	at := strings.LastIndexByte(address, '@') + 1
	if domain, err := idna.Lookup.ToASCII(address[at:]); err == nil {
		return address[:at] + domain
	}
	return address
}

func (s Server) explain(err error) error {
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("the certificate of the mail server is not trusted: %s; check its name, or give its CA with --smtp-ca or webcall.smtp_ca", s.quote(e.Err))
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok && s.TLS == ImplicitTLS {
		return fmt.Errorf("the mail server %s does not begin with TLS; try %s", s.Address, StartTLS)
	}
	if e, ok := errors.AsType[*mail.SendError](err); ok && e.ErrorCode()/100 == 4 {
		return fmt.Errorf("%w for now, as in greylisting; a later try may succeed: %s", ErrRefused, s.quote(e))
	} else if ok && e.ErrorCode() != 0 {
		return fmt.Errorf("%w: %s", ErrRefused, s.quote(e))
	}
	if strings.Contains(err.Error(), "does not support STARTTLS") {
		return fmt.Errorf("the mail server %s does not support STARTTLS, which only a relay at 127.0.0.1 without a login may lack; %s", s.Address, seeRecipes)
	}
	if strings.Contains(err.Error(), "SMTP AUTH failed") {
		return fmt.Errorf("the mail server %s refuses the login: %s; %s", s.Address, s.quote(err), seeRecipes)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the mail server %s does not answer; check the port and the TLS mode", s.Address)
	}
	return fmt.Errorf("mail server %s: %s", s.Address, s.quote(err))
}

// quote returns the text of an error, part of which the server has chosen.
func (s Server) quote(err error) string {
	text, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "dial failed: "), ", affected message ID")
	if s.Password != "" {
		text = strings.ReplaceAll(text, s.Password, "***")
	}
	return fmt.Sprintf("%.*s", maxError, oneLine(text))
}

func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) && !unicode.Is(unicode.Join_Control, r) }), " ")
}
