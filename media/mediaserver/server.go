// Package mediaserver is the SIP user agent that runs voicemail and
// auto-attendants, behind a proxy of a ring or a cluster.
//
// It authenticates nobody: the proxy states the caller in P-Asserted-Identity and its address
// in sdp.SourceHeader, and datagrams of other sources are dropped.
// The user part of the Request-URI selects the
// service. All that lasts is in a kv.Store, so any server can take any call.
//
// Failure modes: calls end with their server.
// A recording is lost if its server dies before the call has ended.
//
// Lock order: no lock of this package is held while another one is taken.
package mediaserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
	"bellwether/media/ua"
)

const (
	defaultMaxCalls = 100
	readTimeout     = 10 * time.Second
)

// Config describes a server.
type Config struct {
	SIP   netip.AddrPort // UDP, of one interface; the port may be 0
	Proxy string         // host:port to which all requests go; "": by route set
	// Trusted selects the sources whose datagrams are read. It must not block.
	Trusted         func(source netip.AddrPort) bool
	Domain          string
	RTP             netip.Addr          // zero: the address of SIP
	Public          netip.Addr          // in SDP; zero: RTP
	RTPLow, RTPHigh uint16              // 0: any port
	MaxCalls        int                 // 0: 100
	DSCP            func() int          // as in udp.Options
	State           func() *state.State // nil outside a cluster
	Store           kv.Store
	Log             *slog.Logger
}

// Stats are the figures of a server.
type Stats struct {
	Calls    int    // now
	Recorded uint64 // messages since the start
}

// Server is safe for concurrent use.
type Server struct {
	cfg       Config
	ua        *ua.UA
	loop      *udp.Loop
	endpoint  ivr.Endpoint
	voicemail voicemail.Service
	ready     chan struct{} // closed when Start has set the fields above
	wg        sync.WaitGroup
	closeOnce sync.Once
	warnBusy  rate.Sometimes

	mu       sync.Mutex
	closed   bool
	calls    int                     // also those that are not answered yet
	sessions map[string]*ivr.Session // by local tag
}

// Start opens the sockets of a server.
func Start(cfg Config) (*Server, error) {
	cfg.RTP = cmp.Or(cfg.RTP, cfg.SIP.Addr())
	cfg.Public = cmp.Or(cfg.Public, cfg.RTP)
	cfg.MaxCalls = cmp.Or(cfg.MaxCalls, defaultMaxCalls)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	switch {
	case cfg.Store == nil || cfg.Trusted == nil:
		return nil, errors.New("start the media server: Store and Trusted are needed")
	case !cfg.SIP.IsValid() || cfg.SIP.Addr().IsUnspecified() || cfg.Public.IsUnspecified():
		return nil, errors.New("start the media server: SIP and SDP need the address of an interface")
	case cfg.RTPLow > cfg.RTPHigh || cfg.RTPLow == 0 && cfg.RTPHigh != 0:
		return nil, fmt.Errorf("start the media server: %d to %d is not a range of RTP ports", cfg.RTPLow, cfg.RTPHigh)
	}
	s := &Server{cfg: cfg, ready: make(chan struct{}), sessions: map[string]*ivr.Session{}, warnBusy: rate.Sometimes{Interval: time.Minute}}
	var err error
	if s.loop, err = udp.Start(udp.Options{Period: udp.DefaultPeriod, DSCP: cfg.DSCP}); err != nil {
		return nil, err
	}
	s.ua, err = ua.Listen(ua.Config{
		Account: dialog.Account{User: "media", Domain: cfg.Domain, Addr: cfg.SIP, Transport: sipmsg.UDP, Pinned: true},
		Proxy:   cfg.Proxy, Admit: admit(cfg), Handle: s.handle, Log: cfg.Log,
	})
	if err != nil {
		_ = s.loop.Close()
		return nil, fmt.Errorf("start the media server: %w", err)
	}
	ports := stream.NewPorts(s.loop, cfg.RTP, cfg.RTPLow, cfg.RTPHigh)
	s.endpoint = ivr.Endpoint{
		Account: s.ua.Account(), Send: s.ua.Send, Public: cfg.Public,
		Listen:       func(h udp.Handler) (ivr.Socket, error) { return ports.Take(true, h, nil) },
		Destinations: stream.NewDestinations(cfg.RTP, cfg.Public, cfg.State, cfg.Log),
	}
	s.voicemail = voicemail.Service{Store: cfg.Store, Domain: strings.ToLower(cfg.Domain), Log: cfg.Log}
	close(s.ready)
	return s, nil
}

func admit(cfg Config) func(netip.AddrPort) bool {
	warn := &rate.Sometimes{Interval: time.Minute}
	return func(source netip.AddrPort) bool {
		trusted := cfg.Trusted(source)
		if !trusted {
			warn.Do(func() { cfg.Log.Warn("the media server drops SIP from a source that is not a proxy", "source", source) })
		}
		return trusted
	}
}

// Addr returns the SIP address.
func (s *Server) Addr() netip.AddrPort { return s.ua.Account().Addr }

// Stats returns the figures.
func (s *Server) Stats() Stats {
	stats := Stats{Recorded: s.voicemail.Recorded()}
	s.mu.Lock()
	defer s.mu.Unlock()
	stats.Calls = s.calls
	return stats
}

// Close ends the calls with a BYE, and stores the recordings in progress.
// The store and the proxy should outlive it.
func (s *Server) Close() {
	s.closeOnce.Do(func() {
		s.mu.Lock()
		s.closed = true
		sessions := slices.Collect(maps.Values(s.sessions))
		s.mu.Unlock()
		for _, session := range sessions {
			session.Hangup("the server is closing")
		}
		s.wg.Wait()
		_, _ = s.ua.Close(), s.loop.Close() // nothing is left to lose
	})
}

func (s *Server) handle(r dialog.Request) {
	<-s.ready
	s.mu.Lock()
	session := s.sessions[r.ToTag()]
	s.mu.Unlock()
	switch method := r.Method(); {
	case session != nil:
		session.Handle(r)
	case r.ToTag() != "" || method == "CANCEL":
		r.Reply(481)
	case method == "INVITE":
		s.invite(r)
	case method == "OPTIONS":
		r.Reply(200)
	case method != "ACK":
		refusal := r.Response(405, "", "")
		refusal.Add(sipmsg.Allow, ivr.Methods)
		r.Respond(refusal)
	}
}

// invite runs a call to its end.
func (s *Server) invite(r dialog.Request) {
	if status := s.reserve(); status != 0 {
		r.Reply(status)
		return
	}
	tag := ""
	defer func() {
		s.mu.Lock()
		s.calls--
		delete(s.sessions, tag)
		s.mu.Unlock()
		s.wg.Done()
	}()
	dialogue, status := s.route(r.Message)
	if dialogue == nil {
		r.Reply(status)
		return
	}
	session, err := s.endpoint.NewSession(r.Message)
	if err != nil {
		s.cfg.Log.Error("the media server refuses a call", "err", err)
		r.Reply(503)
		return
	}
	tag = session.Tag()
	s.mu.Lock()
	s.sessions[tag] = session
	closed := s.closed
	s.mu.Unlock()
	if closed {
		session.Hangup("the server is closing")
	}
	cause := session.Run(r, dialogue)
	s.cfg.Log.Debug("a call to the media server has ended", "call_id", r.CallID(), "cause", cause)
}

// reserve counts a call, or returns the status that refuses it.
func (s *Server) reserve() (status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return 503
	case s.calls >= s.cfg.MaxCalls:
		s.warnBusy.Do(func() { s.cfg.Log.Warn("the media server refuses calls: it is at its limit", "calls", s.calls) })
		return 486
	}
	s.calls++
	s.wg.Add(1)
	return 0
}

// route returns the dialogue for an INVITE, or the status that refuses it.
func (s *Server) route(m *sipmsg.Message) (func(ivr.Call), int) {
	u, _ := sipmsg.ParseURI(m.RequestURI())
	switch {
	case u.User == AttendantUser:
		return s.attend(targetOf(u), callerOf(m))
	case u.User != VoicemailUser:
		return nil, 404
	case u.Params.Has("target"):
		cause, _ := u.Params.Value("cause")
		return s.deposit(targetOf(u), callerOf(m), cause == "486" || cause == "600")
	case u.Params.Has("prompt"):
		return func(c ivr.Call) { s.voicemail.Retrieve(c, "") }, 0
	case asserted(m) == "":
		return nil, 403
	}
	return s.withMailbox(asserted(m), func(c ivr.Call, b *voicemail.Mailbox) { s.voicemail.Retrieve(c, b.User) })
}

func (s *Server) deposit(user string, caller voicemail.Caller, busy bool) (func(ivr.Call), int) {
	return s.withMailbox(user, func(c ivr.Call, b *voicemail.Mailbox) { s.voicemail.Deposit(c, b, caller, busy) })
}

func (s *Server) withMailbox(user string, dialogue func(ivr.Call, *voicemail.Mailbox)) (func(ivr.Call), int) {
	if user == "" {
		return nil, 404
	}
	switch b, err := s.voicemail.Open(user); {
	case err != nil:
		return s.apologise(err), 0
	case !b.Enabled:
		return nil, 404
	default:
		return func(c ivr.Call) { dialogue(c, b) }, 0
	}
}

func (s *Server) attend(number string, caller voicemail.Caller) (func(ivr.Call), int) {
	if number == "" {
		return nil, 404
	}
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	a, err := attendant.Load(ctx, s.cfg.Store, number)
	if errors.Is(err, attendant.ErrNone) {
		return nil, 404
	} else if err != nil {
		return s.apologise(err), 0
	}
	return func(c ivr.Call) {
		attendant.Dialogue{Call: c, Attendant: a, Store: s.cfg.Store, Log: s.cfg.Log, Deposit: func(user string) bool {
			dialogue, _ := s.deposit(user, caller, false)
			if dialogue != nil {
				dialogue(c)
			}
			return dialogue != nil
		}}.Run()
	}, 0
}

func (s *Server) apologise(err error) func(ivr.Call) {
	s.cfg.Log.Error("the media server cannot serve a call", "err", err)
	return func(c ivr.Call) { c.Say(prompt.Unavailable, prompt.Goodbye) }
}
