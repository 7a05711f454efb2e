package email

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/role"
)

// The TLS modes.
const (
	StartTLS    = "starttls" // RFC 3207
	ImplicitTLS = "implicit" // RFC 8314
)

const (
	// MaxCA bounds Server.CA, in bytes.
	MaxCA = 32 << 10

	maxAddress    = 254 // RFC 5321 §4.5.3.1.3
	maxCredential = 1024
)

// MissingPassword is the Password of an account whose password is not stored yet. No login is tried with it.
const MissingPassword = "(missing)"

// Server is an SMTP server with an account. It is stored. The zero value is none.
type Server struct {
	Address  string `json:"address"` // host and port
	TLS      string `json:"tls"`
	CA       string `json:"ca,omitempty"` // PEM; "": the system's
	From     string `json:"from"`
	User     string `json:"user,omitempty"`
	Password string `json:"password,omitempty"`
}

// ServerQuery asks the group that has the mailboxes for its Server.
var ServerQuery = role.Query[role.None, Server]{Name: "mail server", Encoding: role.JSON, Idempotent: true, MaxWait: 2 * time.Second}

// String omits the password.
func (s Server) String() string { return s.Address }

// Locate completes an address and a TLS mode, each by the other. The default is STARTTLS at 587.
func Locate(address, mode string) (string, string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		if host, port = strings.Trim(address, "[]"), "587"; mode == ImplicitTLS {
			port = "465"
		}
	}
	if mode == "" {
		if mode = StartTLS; port == "465" {
			mode = ImplicitTLS
		}
	}
	return net.JoinHostPort(strings.ToLower(host), port), mode
}

// Check says what is wrong with a server's settings.
func (s Server) Check() error {
	host, port, _ := net.SplitHostPort(s.Address) // both are empty after an error
	isName := host != "" && len(host) < maxAddress && strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
	switch n, err := strconv.ParseUint(port, 10, 16); {
	case err != nil || n == 0 || !isName && net.ParseIP(host) == nil: // not quoted: a URL may have a password
		return errors.New("the mail server is not written as HOST or HOST:PORT, such as smtp.example.org:587")
	case s.TLS != StartTLS && s.TLS != ImplicitTLS:
		return fmt.Errorf("the TLS mode is %.20q; give %s or %s", s.TLS, StartTLS, ImplicitTLS)
	case s.From == "":
		return errors.New("the mail server needs a sender's address, such as voicemail@example.org")
	case (s.User == "") != (s.Password == ""):
		return errors.New("give the mail server's user together with the password, also when the server or its CA changes")
	case len(s.User+s.Password) > maxCredential || strings.ContainsAny(s.User+s.Password, "\r\n\x00"):
		return fmt.Errorf("the mail server's user and password are not single lines of at most %d bytes together", maxCredential)
	}
	if _, err := s.roots(); err != nil {
		return err
	}
	return CheckAddress(s.From)
}

func (s Server) roots() (pool *x509.CertPool, _ error) {
	if s.CA != "" {
		if pool = x509.NewCertPool(); len(s.CA) > MaxCA || !pool.AppendCertsFromPEM([]byte(s.CA)) {
			return nil, fmt.Errorf("the mail server's CA is not a PEM certificate of at most %d kB", MaxCA>>10)
		}
	}
	return pool, nil
}

// CheckAddress accepts an address without a display name.
func CheckAddress(address string) error {
	if parsed, err := mail.ParseAddress(address); err != nil || parsed.Address != address || len(address) > maxAddress || oneLine(address) != address {
		return fmt.Errorf("%.80q is not an e-mail address such as alice@example.org", address)
	}
	return nil
}
