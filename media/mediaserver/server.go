// Package mediaserver is the SIP user agent that runs voicemail, auto-attendants and rooms, behind a
// proxy of a ring or a cluster. It is a transaction.User, and has sockets only for RTP.
//
// It authenticates nobody: the proxy states the caller in P-Asserted-Identity and its address
// in private.Source. The user part of the Request-URI selects the service. All that lasts
// is in a kv.Store, so any server can take any call.
//
// Failure modes: with Config.Records, the next server continues the calls by a re-INVITE, and
// stores the recordings of those that have ended. Without, a server that dies loses both.
//
// Lock order: no lock of this package is held while another one is taken.
package mediaserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/codec"
	"bellwether/media/mediaserver/conference"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
	"bellwether/media/stream"
)

// Host is the host in the server's Contact.
const Host = ivr.Host

const (
	closeTimeout = 15 * time.Second // for the recordings in progress
	// retransmitted is how long after the start a message may be one to the predecessor.
	retransmitted = 32 * time.Second
)

// Config describes a server. Its functions must not block.
type Config struct {
	Domain   string
	MaxCalls int // 0: stream.CallLimit
	Store    kv.Store
	Log      *slog.Logger
	Options  func() options.Options // may block briefly; nil: the defaults

	// Admit reports whether a request comes from a proxy, and may edit it; nil: all do.
	Admit func(m *sipmsg.Message, from transaction.Peer) bool
	// NextHop returns the proxy for a message of a dialog.
	NextHop func(m *sipmsg.Message) (transaction.Peer, bool)

	Machine         machine.Machine
	RTP             netip.Addr
	Public          netip.Addr // in SDP; zero: RTP
	RTPLow, RTPHigh uint16     // 0: any port
	DSCP            func() int // as in udp.Options

	Records ivr.Records
	Do      func(callID string, fn func(*transaction.Layer, error)) // as in role.Env; needed with Records

	// These are zero outside a cluster. The functions are those of role.Env.
	RecordRoute string // by which the requests of a dialog find the group
	State       func() *state.State
	Serving     func() bool
}

// Stats are the figures of a server.
type Stats struct {
	Calls    int    // now, with those whose recording is not stored yet
	Recorded uint64 // messages since the start
	Refused  bool   // a call has met Config.MaxCalls within the last 10 minutes
}

// Server is safe for concurrent use.
type Server struct {
	cfg       Config
	started   time.Time
	sockets   *sockets
	endpoint  ivr.Endpoint
	voicemail voicemail.Service
	calls     *calls
	rooms     conference.Service
	giveUp    context.CancelFunc
}

// Start returns a server that continues the calls in Config.Records.
func Start(cfg Config) (*Server, error) {
	cfg.Public = cmp.Or(cfg.Public, cfg.RTP)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	if cfg.Options == nil {
		cfg.Options = func() options.Options { return options.Options{} }
	}
	if cfg.Serving == nil {
		cfg.Serving = func() bool { return true }
	}
	switch {
	case !cfg.RTP.IsValid() || cfg.Public.IsUnspecified():
		return nil, errors.New("start the media server: SDP needs the address of an interface")
	case cfg.RTPLow > cfg.RTPHigh || cfg.RTPLow == 0 && cfg.RTPHigh != 0:
		return nil, fmt.Errorf("start the media server: %d to %d is not a range of RTP ports", cfg.RTPLow, cfg.RTPHigh)
	}
	sockets := openSockets(cfg)
	cfg.MaxCalls = cmp.Or(cfg.MaxCalls, stream.CallLimit(stream.ServerCallsPerCore, cfg.RTPLow, cfg.RTPHigh))
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{
		cfg: cfg, started: time.Now(), sockets: sockets, giveUp: cancel, calls: newCalls(cfg.MaxCalls, cfg.Log),
		voicemail: voicemail.Service{Store: cfg.Store, Domain: strings.ToLower(cfg.Domain), Log: cfg.Log},
		endpoint: ivr.Endpoint{
			Context: ctx, Domain: cfg.Domain, RecordRoute: cfg.RecordRoute, Records: cfg.Records, Log: cfg.Log, Serving: cfg.Serving,
			Listen: sockets.listen, Public: cfg.Public, Destinations: stream.NewDestinations(cfg.RTP, cfg.Public, cfg.State, cfg.Log),
			Codecs: codec.ProcessBudget, Wideband: isRoom,
		},
		rooms: conference.Service{Log: cfg.Log},
	}
	s.voicemail.Options, s.voicemail.Holder = s.mailboxOptions, s.holder
	if cfg.Do != nil {
		s.endpoint.Follow = s.follow
	}
	inherited := s.endpoint.Inherit()
	for _, session := range inherited {
		if former := session.FormerAddr(); former.Addr() == cfg.Public {
			sockets.former = append(sockets.former, former.Port())
		}
		s.calls.inherit(session)
	}
	for _, session := range inherited {
		s.resumeSoon(session.ID().CallID, time.Millisecond)
	}
	return s, nil
}

// Stats returns the figures.
func (s *Server) Stats() Stats {
	return Stats{Calls: s.calls.count(), Recorded: s.voicemail.Recorded(), Refused: s.calls.refusedLately()}
}

// Has reports whether a call is here.
func (s *Server) Has(callID string) bool { return len(s.calls.with(callID)) > 0 }

// Stop leaves the calls to the next server, without a word to the callers. It does not wait.
func (s *Server) Stop() {
	s.giveUp()
	s.calls.close()
	s.sockets.close()
}

// Close is for a server without a standby. It ends the calls with a BYE, and stores the
// recordings in progress. The store and the transaction layer should outlive it.
func (s *Server) Close() {
	select {
	case <-s.calls.close():
	case <-s.endpoint.Context.Done():
	case <-time.After(closeTimeout):
		s.cfg.Log.Error("the media server closes with recordings that could not be stored", "recordings", s.calls.count())
	}
	s.Stop()
}
