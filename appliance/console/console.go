// Package console serves a node's terminal screens by SSH, and its command line
// to those who give a command or have no terminal.
//
// It knows people by their keys only (package sshkey). What somebody does goes to
// the admin API as that person with that person's role, and the API alone decides
// what is allowed and writes it down. A session reaches nothing else of the
// machine: there is no shell, no forwarding, no subsystem and no agent, and of the
// command line only what asks the node.
//
// Everything that a stranger can take is bounded: connections that are not logged
// in by number, by source and by time, sessions by number and by the time without
// a key press.
//
// Failure modes: Run returns an error where it cannot listen or has no host key,
// and the node goes on without it. A fault in one session ends that session. When
// Run is to end, each session gets its terminal back as it was.
package console

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"time"

	"charm.land/ssh"
	gossh "golang.org/x/crypto/ssh"

	"bellwether/appliance/trust/sshkey"
	"bellwether/controller/machine"
)

// Limits.
const (
	maxSessions  = 16               // at a time
	maxGuests    = 64               // connections, logged in or not
	maxStrangers = 8                // connections of one source that are not logged in
	loginWithin  = 30 * time.Second // after which a stranger's connection ends
	sitWithin    = time.Minute      // after which a connection without a session ends
	endWithin    = 3 * time.Second  // for a session that is to end; then its connection is closed
)

// Config is what Run needs.
type Config struct {
	Listen  netip.AddrPort
	Keys    string        // file of the people who may log in
	DataDir string        // holds the host key
	Idle    time.Duration // after which a session without a key press ends; 0: never
	Socket  string        // of the node's admin API
	Version string        // of this program
	Log     *slog.Logger
	Ready   func()         // called when it listens
	Heart   *machine.Heart // may be nil
}

// Run serves until ctx ends; then it ends the sessions and returns nil. It returns
// an error where it cannot begin.
func Run(ctx context.Context, cfg Config) error {
	host, err := sshkey.Host(cfg.DataDir)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", cfg.Listen.String())
	if err != nil {
		return fmt.Errorf("listen at console.listen: %w; free the address and port, or write others", err)
	}
	cfg.Log.Info("console listening", "address", l.Addr(), "host_key", gossh.FingerprintSHA256(host.PublicKey()))
	if _, err := sshkey.Read(cfg.Keys, os.Geteuid()); err != nil {
		cfg.Log.Warn(err.Error())
	}
	s := &server{cfg: cfg, ctx: ctx, seats: make(chan struct{}, maxSessions), guests: map[*guest]struct{}{}}
	s.ssh = &ssh.Server{
		Version:              "Bellwether",
		HandshakeTimeout:     loginWithin,
		ConnCallback:         func(c ssh.Context, conn net.Conn) net.Conn { c.SetValue(guestKey{}, conn); return conn },
		ServerConfigCallback: s.terms,
		PublicKeyHandler:     s.knows,
		ChannelHandlers:      map[string]ssh.ChannelHandler{"session": s.session},
	}
	s.ssh.AddHostKey(host)
	cfg.Heart.Watch(ctx, func(context.Context) { machine.PassLocks(&s.mu) }) // which each connection needs
	cfg.Ready()
	return s.serve(l)
}

// terms are what a connection must agree to.
func (s *server) terms(ctx ssh.Context) *gossh.ServerConfig {
	g := ctx.Value(guestKey{}).(*guest)
	return &gossh.ServerConfig{
		Config: gossh.Config{
			KeyExchanges: []string{gossh.KeyExchangeMLKEM768X25519, gossh.KeyExchangeCurve25519},
			Ciphers:      []string{gossh.CipherChaCha20Poly1305, gossh.CipherAES256GCM, gossh.CipherAES128GCM},
			MACs:         []string{gossh.HMACSHA256ETM, gossh.HMACSHA512ETM},
		},
		PublicKeyAuthAlgorithms: []string{
			gossh.KeyAlgoED25519, gossh.KeyAlgoSKED25519, gossh.KeyAlgoECDSA256, gossh.KeyAlgoECDSA384, gossh.KeyAlgoECDSA521,
			gossh.KeyAlgoSKECDSA256, gossh.KeyAlgoRSASHA512, gossh.KeyAlgoRSASHA256,
		},
		AuthLogCallback: func(_ gossh.ConnMetadata, _ string, err error) {
			if err == nil {
				s.admit(g)
			}
		},
	}
}

// person finds who has a key, in the file as it is now.
func (s *server) person(key gossh.PublicKey) (sshkey.Person, error) {
	people, err := sshkey.Read(s.cfg.Keys, os.Geteuid())
	if err != nil {
		return sshkey.Person{}, err
	}
	return people.Find(key)
}

// knows reports whether a key may log in. Somebody may offer several, so a refusal
// is said only when the connection ends without a login.
func (s *server) knows(ctx ssh.Context, key ssh.PublicKey) bool {
	person, err := s.person(key)
	if err == nil && person.NoTouch { // the permissions are reset for each key
		ctx.Permissions().Extensions = map[string]string{sshkey.NoTouchRequired: ""}
	}
	if err != nil {
		if errors.Is(err, sshkey.ErrUnknown) {
			err = fmt.Errorf("%s: %w", gossh.FingerprintSHA256(key), err)
		}
		ctx.Value(guestKey{}).(*guest).refused(err)
	}
	return err == nil
}
