package transport

import (
	"bytes"
	"cmp"
	"container/list"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/handshake"
	"bellwether/controller/front/stun"
	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/sipmsg"
)

const (
	// KeepAliveInterval is how often a UDP phone behind a NAT gets an OPTIONS.
	KeepAliveInterval = 25 * time.Second
	// keepAliveRetry is when one more follows, unless something has come from the phone.
	keepAliveRetry = 1500 * time.Millisecond
	// maxStrangerSize bounds a request from outside the registered flows, in bytes: its
	// transaction is kept while another PN challenges it.
	maxStrangerSize = 16 << 10
)

// Config describes the sockets of a PN, and who takes what they read.
type Config struct {
	SIP    netip.AddrPort // for UDP and TCP; TLS is one port above
	Public netip.Addr     // behind a 1:1 NAT; zero: none
	TLS    *tls.Config    // nil: phones cannot use TLS
	// WSPort and WSSPort are for SIP over WebSocket; 0: none. WSSPort needs TLS.
	WSPort, WSSPort uint16
	Machine         machine.Machine
	Log             *slog.Logger

	State          func() *state.State // has the trunks' certificates
	HasTrunkAt     func(sipmsg.Flow) bool
	DialsEmergency func(*sipmsg.Message) bool
	// Receive handles an admitted message to its end, on the goroutine that has read it.
	Receive func(m *sipmsg.Message, raw []byte, f sipmsg.Flow, ofTrunk bool)
	// Closed and TrunkClosed tell of the end of an accepted and of an opened connection. They must not block.
	Closed, TrunkClosed func(sipmsg.Flow)
}

// reached returns where phones reach the PN.
func (c Config) reached() netip.AddrPort {
	return netip.AddrPortFrom(cmp.Or(c.Public, c.SIP.Addr()), c.SIP.Port())
}

// Sockets are the PN's ends of the flows. The methods are safe for concurrent use.
type Sockets struct {
	LAN *LAN

	cfg     Config
	ctx     context.Context
	guard   *guard.Guard
	dialled dialled
	dials   *sync.WaitGroup // of the connections to trunks
	logDial rate.Sometimes

	udp        machine.UDPConn
	listeners  map[sipmsg.Transport]net.Listener
	wg         sync.WaitGroup
	reader     *wire.Reader
	backlog    *backlog.Backlog[struct{}]
	handshakes handshake.Turns

	writeMu sync.Mutex
	writer  *wire.Writer

	mu        sync.Mutex
	flows     map[sipmsg.Flow]*registered
	conns     map[uint64]*conn   // nil after close
	bySource  map[netip.Addr]int // connections
	strangers list.List          // of *conn over which no phone has registered, the oldest first
}

// registered is a flow over which a phone has registered.
type registered struct {
	id        uint64 // for the guard
	until     time.Time
	guessed   time.Time // wrong credentials came last; for a minute the flow is a stranger's
	keepAlive time.Time // of the next one; zero: it needs none
	retry     time.Time // of the last one; zero: none is due
}

// Listen opens the ports, which are read after Serve. The connections to trunks join wg, and end with ctx.
func Listen(ctx context.Context, wg *sync.WaitGroup, cfg Config) (_ *Sockets, err error) {
	limits := guard.New(guard.Default())
	s := &Sockets{
		LAN: newLAN(cfg), cfg: cfg, ctx: ctx, guard: limits,
		dialled: dialled{conns: map[sipmsg.Flow]*dialledConn{}}, dials: wg, logDial: rate.Sometimes{Interval: time.Minute},
		listeners: map[sipmsg.Transport]net.Listener{},
		flows:     map[sipmsg.Flow]*registered{}, conns: map[uint64]*conn{}, bySource: map[netip.Addr]int{},
		backlog: backlog.New[struct{}](limits.Registration), handshakes: handshake.NewTurns(),
	}
	if s.udp, err = s.cfg.Machine.ListenUDP(net.ListenConfig{}, "udp", s.cfg.SIP); err != nil {
		return nil, fmt.Errorf("open the SIP port: %w", err)
	}
	if udp, ok := s.udp.(*net.UDPConn); ok {
		_ = udp.SetReadBuffer(4 << 20) // the kernel may grant less
	}
	raw, _ := s.udp.SyscallConn() // fails for nil only
	s.reader, s.writer = wire.NewReader(raw), wire.NewWriter(raw)
	for _, t := range s.cfg.transports() {
		l, err := s.cfg.Machine.Listen(net.ListenConfig{}, "tcp", s.cfg.at(t, s.cfg.SIP).String())
		if err != nil {
			s.Close()
			return nil, fmt.Errorf("open the SIP port: %w", err)
		}
		s.listeners[t] = l
	}
	return s, nil
}

func (s *Sockets) Serve() {
	s.wg.Go(s.readUDP)
	s.wg.Go(s.serveBacklog)
	for t, l := range s.listeners {
		s.wg.Go(func() { s.accept(t, l) })
	}
}

func (s *Sockets) Close() {
	_ = s.udp.Close()
	for _, l := range s.listeners {
		_ = l.Close()
	}
	s.mu.Lock()
	for _, c := range s.conns {
		_ = c.tcp.Close()
	}
	s.conns = nil
	s.mu.Unlock()
	s.wg.Wait()
}

func unmapped(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

func (s *Sockets) readUDP() {
	for {
		batch, err := s.reader.Read()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		for _, d := range batch {
			if f := (sipmsg.Flow{Transport: sipmsg.UDP, Remote: d.Peer}); stun.Is(d.Bytes) {
				s.answerSTUN(f, d.Bytes)
			} else if len(bytes.TrimLeft(d.Bytes, "\r\n\x00 ")) > 0 { // else a keep-alive
				s.receive(f, d.Bytes)
			}
		}
	}
}

// sourceOf returns a flow as the guard knows it.
func (s *Sockets) sourceOf(f sipmsg.Flow, now time.Time) guard.Source {
	source := guard.Source{Addr: f.Remote.Addr()}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.flows[f]; r != nil {
		r.retry = time.Time{} // the phone has refreshed its NAT's mapping
		if now.Sub(r.guessed) > time.Minute {
			source.Flow = r.id
		}
	}
	source.Trunk = s.flows[f] == nil && s.cfg.HasTrunkAt(f)
	return source
}

// answerSTUN answers a keep-alive (RFC 5626 §4.4.2), within the limits of its source.
func (s *Sockets) answerSTUN(f sipmsg.Flow, raw []byte) {
	if answer, now := stun.Answer(raw, f.Remote), time.Now(); answer != nil && s.guard.Admit(s.sourceOf(f, now), now).Passes() {
		s.Send(f, answer)
	}
}

// receive handles a message to its end, on the goroutine that has read it.
func (s *Sockets) receive(f sipmsg.Flow, raw []byte) {
	if s.backlog.Repeats(raw, f) {
		return
	}
	now := time.Now()
	source := s.sourceOf(f, now)
	if !s.guard.Admit(source, now).Passes() {
		return
	}
	m := new(sipmsg.Message)
	var malformed *sipmsg.Error
	if err := m.Parse(bytes.Clone(raw)); err != nil {
		if errors.As(err, &malformed) && malformed.Status != 0 && m.Answerable() && s.guard.Charge(source, guard.Malformed, now) {
			s.Send(f, m.Response(malformed.Status, malformed.Reason, rand.Text()[:8]).Bytes())
		}
		return
	}
	if source.Trunk && m.Method() == "REGISTER" { // of a phone at a trunk's address
		if source.Trunk = false; !s.guard.Admit(source, now).Passes() {
			return
		}
	}
	if source.Flow == 0 && !source.Trunk && m.IsRequest() && m.Method() != "ACK" && m.Method() != "CANCEL" {
		urgent := m.Method() == "BYE" || s.cfg.DialsEmergency(m)
		if m.Method() != "REGISTER" && !s.guard.Stranger(source, urgent, now).Passes() {
			return
		}
		if len(raw) > maxStrangerSize {
			s.Send(f, m.Response(513, "", rand.Text()[:8]).Bytes())
			return
		}
	}
	if s.passBacklog(m, raw, f, source, now) {
		s.cfg.Receive(m, raw, f, source.Trunk)
	}
}

// Guessed charges the source of wrong credentials.
func (s *Sockets) Guessed(f sipmsg.Flow) {
	s.guard.Charge(guard.Source{Addr: f.Remote.Addr()}, guard.Refused, time.Now())
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.flows[f]; r != nil {
		r.guessed = time.Now()
	}
}

// Has reports whether something can be sent over a flow.
func (s *Sockets) Has(f sipmsg.Flow) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return f.Transport == sipmsg.UDP && f.Remote.Addr().Is4() == s.cfg.SIP.Addr().Is4() || s.conns[f.Conn] != nil
}

// Send does not block. It reports false if the flow is gone.
func (s *Sockets) Send(f sipmsg.Flow, raw []byte) bool {
	s.backlog.Sent(raw, f)
	if f.Transport == sipmsg.UDP {
		s.writeMu.Lock()
		defer s.writeMu.Unlock()
		_, _ = s.writer.Write([]wire.Datagram{{Bytes: raw, Peer: f.Remote}}, true) // an error is a lost datagram
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.conns[f.Conn]
	return c != nil && c.enqueue(raw)
}

// NoteRegistration notes that a phone has registered over a flow, or may be called back over it.
func (s *Sockets) NoteRegistration(f sipmsg.Flow, behindNAT bool, keepAliveIn time.Duration, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.flows[f]
	if r == nil {
		r = &registered{id: mathrand.Uint64() | 1}
		s.flows[f] = r
	}
	if until.After(r.until) { // several users may share a flow
		r.until = until
	}
	if behindNAT && f.Transport == sipmsg.UDP {
		r.keepAlive = time.Now().Add(keepAliveIn)
	}
	if c := s.conns[f.Conn]; c != nil {
		s.strangers.Remove(c.place)
	}
}

// dueKeepAlives returns the flows that get an OPTIONS now, and forgets those whose registrations have ended.
func (s *Sockets) dueKeepAlives(now time.Time) (due []sipmsg.Flow) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f, r := range s.flows {
		if now.After(r.until) {
			delete(s.flows, f)
			if c := s.conns[f.Conn]; c != nil {
				s.addStranger(c)
			}
		} else if !r.keepAlive.IsZero() && now.After(r.keepAlive) {
			r.keepAlive, r.retry, due = now.Add(KeepAliveInterval), now.Add(keepAliveRetry), append(due, f)
		} else if !r.retry.IsZero() && now.After(r.retry) {
			r.retry, due = time.Time{}, append(due, f)
		}
	}
	return due
}

// KeepAlive keeps the NATs' mappings open.
func (s *Sockets) KeepAlive(now time.Time) {
	for _, f := range s.dueKeepAlives(now) {
		s.Send(f, fmt.Appendf(nil, "OPTIONS sip:%[1]v SIP/2.0\r\nVia: SIP/2.0/UDP %[2]v;branch=z9hG4bK%[3]s\r\nMax-Forwards: 70\r\n"+
			"From: <sip:%[2]v>;tag=%[3]s\r\nTo: <sip:%[1]v>\r\nCall-ID: %[3]s\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n", f.Remote, s.AddressFor(f.Transport, f.Remote.Addr()), rand.Text()))
	}
}

// HasPhones reports whether a phone has registered over a flow, for a time that has not ended.
func (s *Sockets) HasPhones() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.flows) > 0
}
