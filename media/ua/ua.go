// Package ua is the transport and transaction layer of a SIP user agent, on sipgo:
// UDP, TCP and TLS. It also keeps a registration and a subscription alive.
//
// It knows no calls. Messages enter and leave as sipmsg values, so whatever reaches
// a handler has passed sipmsg's checks.
//
// Invariants: Send and Respond do not block; the messages of one Call-ID leave in
// order, and the requests of a dialog arrive so; every request but an ACK gets a final
// response, if only a 408 or 503.
//
// Failure modes: there is no TLS listener, so a peer must use the connection that
// the user agent opened.
package ua

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"
	"golang.org/x/net/netutil"

	"bellwether/controller/machine"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const (
	transactionTimeout = 32 * time.Second  // 64 × T1
	maxRinging         = 4 * time.Minute   // of a first INVITE
	maxQueued          = 125 * time.Minute // of one that has had a 182 or 183; more than any caller waits
	dialTimeout        = 5 * time.Second
	maxConnections     = 512 // accepted over TCP
	// maxSources bounds the addresses that sipgo remembers, for ever, of received
	// datagrams. Beyond it only hosts that were sent a request are heard.
	maxSources = 10_000
)

// Many PBXs listen on UDP alone, and an INVITE with video and credentials exceeds
// sipgo's limit of 1300 bytes.
func init() { sip.UDPMTUSize = sipmsg.MaxSize }

// Config describes a user agent.
type Config struct {
	Account dialog.Account // Addr is bound for UDP and TCP; its port may be 0
	Proxy   string         // host[:port] of the outbound proxy; "": requests go to their Request-URI
	TLS     *tls.Config    // nil: the system's roots
	DNS     locate.DNS     // nil: the system's
	Machine machine.Machine
	// Direct, if not nil, selects the Request-URIs that are reached without Proxy.
	Direct func(uri string) bool
	// Public, if not nil, returns the address of a local one beyond a 1:1 NAT, or zero.
	Public func(local netip.Addr) netip.Addr
	// Admit, if not nil, selects the sources whose datagrams are read. No TCP connection
	// is accepted then.
	Admit func(source netip.AddrPort) bool
	// Handle gets each received request on a goroutine of its own, and must have it
	// answered.
	Handle func(dialog.Request)
	// Trace, if not nil, gets each message but retransmissions and the ACKs of failures.
	// From and To are not set.
	Trace func(m *trace.Message, sent bool)
	Log   *slog.Logger
}

// UA is a user agent. Its methods are safe for concurrent use.
type UA struct {
	layers // of the sockets

	cfg           atomic.Pointer[Config]
	servers       locate.Cache
	arrivals      *arrivals
	after         func(time.Duration, func()) *time.Timer
	ctx           context.Context
	cancelTimeout time.Duration
	close         func() error
	reregister    chan struct{} // capacity 1
	registerNow   chan struct{} // likewise; also ends the pause after a refusal
	refused       atomic.Bool   // the registration is, and no other request has got through since that began
	wrongPassword atomic.Bool   // by the last REGISTER

	mu          sync.Mutex
	last        map[string]chan struct{}  // by Call-ID: closed when the last queued message has left
	invites     map[string]*outgoing      // by branch
	byName      map[string]layers         // for TLS; "": for addresses
	retired     []layers                  // of an earlier Config.TLS
	byAddr      map[netip.AddrPort]layers // that last reached an address by TLS
	sources     map[netip.AddrPort]bool
	peers       map[netip.Addr]bool
	subscribers map[string]*subscriber // by Call-ID

	notifying sync.Mutex // orders NOTIFYs; taken before mu
}

// bind opens one port for both protocols. For port 0 it looks for one that is free for both.
func bind(m machine.Machine, addr netip.AddrPort) (net.Listener, machine.UDPConn, error) {
	for tries := 1; ; tries++ {
		udp, err := m.BindUDP(addr)
		if err != nil {
			return nil, nil, err
		}
		tcp, err := m.Listen(net.ListenConfig{}, "tcp", udp.LocalAddr().String())
		if err == nil {
			return tcp, udp, nil
		}
		if _ = udp.Close(); addr.Port() != 0 || tries == 100 {
			return nil, nil, err
		}
	}
}

// Listen opens the sockets of a user agent.
func Listen(cfg Config) (*UA, error) {
	tcp, udp, err := bind(cfg.Machine, cfg.Account.Addr)
	if err != nil {
		return nil, fmt.Errorf("open the SIP port: %w", err)
	}
	cfg.Account.Addr = netip.AddrPortFrom(cfg.Account.Addr.Addr(), tcp.Addr().(*net.TCPAddr).AddrPort().Port())
	ctx, cancel := context.WithCancel(context.Background())
	u := &UA{
		ctx: ctx, cancelTimeout: transactionTimeout, last: map[string]chan struct{}{}, invites: map[string]*outgoing{},
		sources: map[netip.AddrPort]bool{}, peers: map[netip.Addr]bool{}, subscribers: map[string]*subscriber{},
		reregister: make(chan struct{}, 1), registerNow: make(chan struct{}, 1), arrivals: newArrivals(),
	}
	u.cfg.Store(&cfg)
	u.servers.DNS, u.after, u.layers = cfg.DNS, time.AfterFunc, u.newLayers(nil)
	u.byName, u.byAddr = map[string]layers{}, map[netip.AddrPort]layers{}
	socket := &socket{UDPConn: udp, admit: u.admit, closed: cancel, refusals: refusals{}, reading: make(chan struct{})}
	var wg sync.WaitGroup
	wg.Go(func() { _ = u.transport.ServeUDP(socket) })
	wg.Go(func() {
		// sipgo returns at any error of Accept, also when descriptors are short.
		for limited := netutil.LimitListener(peersOnly{tcp, u}, maxConnections); ctx.Err() == nil; {
			_ = u.transport.ServeTCP(limited)
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	})
	<-socket.reading // sipgo sends from the socket only once it reads from it
	u.close = func() error {
		cancel()
		err := errors.Join(udp.Close(), tcp.Close())
		wg.Wait()
		for _, l := range u.allLayers() {
			l.transactions.Close()
			err = errors.Join(err, l.transport.Close())
		}
		return err
	}
	return u, nil
}

func (u *UA) config() *Config { return u.cfg.Load() }

// SetServer replaces Account, but for its Addr, and Proxy, Direct and TLS by those of cfg. Dialogs
// keep their connections. A Register or Subscribe that runs must be ended first.
func (u *UA) SetServer(cfg Config) {
	u.mu.Lock()
	defer u.mu.Unlock()
	next := *u.config()
	if next.TLS != cfg.TLS {
		u.retired = slices.AppendSeq(u.retired, maps.Values(u.byName))
		clear(u.byName)
	}
	cfg.Account.Addr = next.Account.Addr
	next.Account, next.Proxy, next.Direct, next.TLS = cfg.Account, cfg.Proxy, cfg.Direct, cfg.TLS
	u.cfg.Store(&next)
	u.refused.Store(false)
	u.wrongPassword.Store(false)
}

// Account returns the account, with the port that is bound.
func (u *UA) Account() dialog.Account { return u.config().Account }

// Close closes the sockets. Requests in progress end with 503.
func (u *UA) Close() error { return u.close() }

// closeLate closes the socket that sipgo opens for a message that meets Close.
func (u *UA) closeLate() {
	if u.ctx.Err() != nil {
		for _, l := range u.allLayers() {
			_ = l.transport.Close()
		}
	}
}

// socket drops the datagrams of sources that are not admitted.
type socket struct {
	machine.UDPConn
	admit    func(netip.AddrPort) bool
	closed   func() // keeps sipgo from opening another socket
	refusals refusals
	once     sync.Once
	reading  chan struct{}
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	s.once.Do(func() { close(s.reading) })
	for {
		n, from, err := s.ReadFromUDPAddrPort(b)
		if errors.Is(err, net.ErrClosed) {
			s.closed()
		}
		pass := err != nil || s.admit(from) && s.refusals.pass(b[:n], time.Now())
		if pass {
			return n, net.UDPAddrFromAddrPort(from), err
		}
	}
}

func (s *socket) WriteTo(b []byte, addr net.Addr) (int, error) {
	to := addr.(*net.UDPAddr).AddrPort()
	return s.WriteToUDPAddrPort(b, netip.AddrPortFrom(to.Addr().Unmap(), to.Port()))
}

// peersOnly closes the connections of hosts that were never sent a request, so that
// strangers cannot use up maxConnections.
type peersOnly struct {
	net.Listener
	u *UA
}

func (l peersOnly) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		l.u.mu.Lock()
		known := l.u.peers[c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()]
		l.u.mu.Unlock()
		if known && l.u.config().Admit == nil {
			return c, nil
		}
		_ = c.Close()
	}
}

func (u *UA) admit(source netip.AddrPort) bool {
	if u.config().Admit != nil {
		return u.config().Admit(netip.AddrPortFrom(source.Addr().Unmap(), source.Port()))
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.sources) < maxSources {
		u.sources[source] = true
	}
	return u.sources[source] || u.peers[source.Addr().Unmap()]
}

// inOrder runs send on a new goroutine after the earlier sends of the Call-ID, and
// then what send returns.
func (u *UA) inOrder(callID string, send func() (then func())) {
	sent := make(chan struct{})
	u.mu.Lock()
	before := u.last[callID]
	u.last[callID] = sent
	u.mu.Unlock()
	go func() {
		if before != nil {
			<-before
		}
		then := send()
		close(sent)
		u.mu.Lock()
		if u.last[callID] == sent {
			delete(u.last, callID)
		}
		u.mu.Unlock()
		if then != nil {
			then()
		}
	}()
}

// failure is the response that stands for an error; its reason phrase is the error.
func failure(request *sipmsg.Message, err error) dialog.Response {
	if err == nil || errors.Is(err, sip.ErrTransactionTimeout) {
		return dialog.Response{Message: request.Response(408, "no response", "")}
	}
	return dialog.Response{Message: request.Response(503, dialog.Text(err.Error(), 200), "")}
}

func (u *UA) start(m *sipmsg.Message, to target) (*sip.ClientTx, error) {
	parsed, err := sip.ParseMessage(u.advertise(m, to.addr.Addr()).Bytes())
	if err != nil {
		return nil, fmt.Errorf("build the request: %w", err)
	}
	request := parsed.(*sip.Request)
	transport, err := transportOf(m)
	if err != nil {
		return nil, err
	}
	l, err := u.layersFor(to, transport, m.ToTag() != "")
	if err != nil {
		return nil, err
	}
	if via := request.Via(); via != nil && to.suffix != "" {
		via.Params.Add("branch", branchOf(m)+to.suffix)
	}
	request.SetTransport(transport.String())
	request.SetDestination(to.addr.String())
	request.Laddr.IP = u.config().Account.Addr.Addr().AsSlice()
	if transport == sipmsg.UDP {
		request.Laddr.Port = int(u.config().Account.Addr.Port())
	}
	ctx, cancel := context.WithTimeout(u.ctx, dialTimeout)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return nil, net.ErrClosed
	}
	defer u.closeLate()
	conn, err := l.transport.ClientRequestConnection(ctx, request)
	if err != nil {
		return nil, err
	}
	defer func() { _, _ = conn.TryClose() }() // releases the reference
	if contact := request.Contact(); contact != nil && transport == sipmsg.TLS {
		contact.Address.Port = conn.LocalAddr().(*net.TCPAddr).Port
	}
	u.trace([]byte(request.String()), transport.String(), to.addr, true)
	if request.IsAck() {
		return nil, conn.WriteMsg(request)
	}
	return l.transactions.Request(ctx, request)
}

// salvage keeps of a malformed response what is needed to end its dialog.
func salvage(request *sipmsg.Message, r *sip.Response) *sipmsg.Message {
	tag := "none"
	if to := r.To(); to != nil {
		tag = to.Params.GetOr("tag", tag)
	}
	m := request.Response(r.StatusCode, "malformed response", tag)
	for _, h := range []sipmsg.Header{sipmsg.Contact, sipmsg.RecordRoute} {
		for _, header := range r.GetHeaders(h.String()) {
			m.Add(h, header.Value())
		}
	}
	return m
}

// collect passes on the responses of a transaction, up to the final one.
func (u *UA) collect(request *sipmsg.Message, tx *sip.ClientTx, respond func(dialog.Response)) {
	pass := func(r *sip.Response) {
		raw := []byte(r.String())
		source, _ := netip.ParseAddrPort(r.Source())
		u.trace(raw, r.Transport(), source, false)
		m, err := sipmsg.Parse(raw)
		if err != nil {
			m = salvage(request, r)
		}
		respond(dialog.Response{Message: m, Source: source.Addr().Unmap()})
	}
	tx.OnRetransmission(pass)
	for {
		select {
		case r := <-tx.Responses():
			if pass(r); !r.IsProvisional() {
				return
			}
		case <-tx.Done():
			err := tx.Err()
			if u.ctx.Err() != nil {
				err = net.ErrClosed
			} else if !errors.Is(err, sip.ErrTransactionTransport) {
				err = nil
			}
			respond(failure(request, err))
			return
		}
	}
}

func (u *UA) receive(request *sip.Request, tx *sip.ServerTx) {
	defer u.closeLate()
	endTurn := u.arrivals.await(request)
	defer endTurn()
	raw := []byte(request.String())
	source, _ := netip.ParseAddrPort(request.Source())
	u.trace(raw, request.Transport(), source, false)
	m, err := sipmsg.Parse(raw)
	if request.IsAck() || err != nil {
		if !request.IsAck() {
			_ = tx.Respond(sip.NewResponseFromRequest(request, 400, "Bad Request", nil))
		}
		tx.Terminate()
	}
	if err != nil {
		return
	}
	callID := m.CallID()
	received := dialog.Request{Message: m, Source: source.Addr().Unmap(), Respond: func(r *sipmsg.Message) {
		response := convert(request, u.advertise(r, source.Addr()))
		if contact := response.Contact(); contact != nil && request.Transport() == "TLS" {
			contact.Address.Port = tx.Connection().LocalAddr().(*net.TCPAddr).Port
		}
		// What a stranger gets must cost no memory.
		stateless := r.Status() == 481 || r.Status() == 500 || r.ToTag() == "" && (r.Status() != 200 || request.Method == sip.OPTIONS)
		u.inOrder(callID, func() func() {
			u.trace([]byte(response.String()), request.Transport(), source, true)
			_ = tx.Respond(response) // the peer retransmits, or times out
			if stateless {
				tx.Terminate()
			}
			return nil
		})
	}}
	if !u.notified(received) {
		u.config().Handle(received)
	}
}

// convert makes sipgo's response of ours. sipgo fills in the Via and the destination.
func convert(request *sip.Request, m *sipmsg.Message) *sip.Response {
	response := sip.NewResponseFromRequest(request, m.Status(), m.Reason(), m.Body())
	if tag := m.ToTag(); tag != "" {
		response.To().Params.Add("tag", tag)
	}
	for name, value := range m.Headers() {
		switch sipmsg.HeaderNamed(name) {
		case sipmsg.ViaHeader, sipmsg.From, sipmsg.To, sipmsg.CallID, sipmsg.CSeq, sipmsg.ContentLength:
		case sipmsg.RecordRoute: // sipgo has copied those of the request
		case sipmsg.Contact:
			contact := &sip.ContactHeader{}
			if _, err := sip.ParseAddressValue(value, &contact.Address, nil); err == nil {
				response.AppendHeader(contact)
			}
		default:
			response.AppendHeader(sip.NewHeader(name, value))
		}
	}
	return response
}

func (u *UA) trace(raw []byte, transport string, remote netip.AddrPort, sent bool) {
	if u.config().Trace != nil {
		t, _ := sipmsg.ParseTransport(transport)
		u.config().Trace(&trace.Message{At: time.Now(), Transport: t, Local: u.config().Account.Addr, Remote: remote, Raw: raw}, sent)
	}
}
