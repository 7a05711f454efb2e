// Package relay is a media gateway (TS 23.334). It forwards RTP, RTCP and T.38 between the
// two sides of a session, learns the addresses of peers behind NATs, and terminates
// SDES-SRTP and DTLS-SRTP. Package session has the types that control it.
//
// It knows no SIP and no SDP, chooses no ports, runs no codec (see package transcode),
// and ends no session by itself.
// It has a timer only while it sends sounds or DTMF keys of its own, and no
// goroutine before its first session or CheckCodecs.
//
// A side accepts packets from one source, and sends only to that source or to the address
// in SDP. It never sends to a multicast, broadcast or unspecified address, or to one that
// its Config refuses. Two sides of the gateway exchange packets only if each names the
// other, and then in memory. Forwarding does not allocate. A packet that cannot be
// forwarded is dropped.
//
// Lock order: Gateway.control, Gateway.mu, the locks of packages webrtc and udp,
// Gateway.changesMu.
package relay

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/relay/transcode"
	"bellwether/media/stream/udp"
)

// period is the time between two rounds over the sockets under load. A longer one saves
// wakeups and adds delay.
const period = 500 * time.Microsecond

// Config configures a Gateway. Its functions must not block or call the Gateway.
type Config struct {
	// Allow reports whether a session with these Ports may send to an address; nil allows
	// all. A permission lasts until the next Put or source.
	Allow func(to netip.AddrPort, ports session.PortRange) bool
	// AllowSource, if not nil, may allow a peer that Allow refuses. It is asked only about a
	// source of packets, with the port in the peer's SDP or under ICE. sender is that of session.Side.
	AllowSource func(source netip.AddrPort, sender netip.Addr) bool

	// Sounds returns the frames of a loop, or nil until they are ready; see package sound. nil: none is played.
	Sounds func(sound session.Sound, codec string) [][]byte

	Log  *slog.Logger // nil: no log
	DSCP func() int   // as in udp.Options
}

// Gateway forwards the media of its sessions. It is safe for concurrent use.
type Gateway struct {
	config Config
	now    func() time.Time

	control sync.Mutex // serialises Put, Delete and Close, so that their system calls delay no packet
	loop    *udp.Loop  // nil before the first session
	closed  bool

	mu               sync.Mutex               // guards all sessions; a write to the maps also needs control
	calls            map[string]*call         // by ID
	ports            map[netip.AddrPort]*port // by local and by public address
	revision         uint64                   // grows at each change of a session
	packets, dropped uint64
	buf              [udp.MaxDatagram]byte // for encryption
	report           [udp.MaxDatagram]byte // for the RTCP of a splice
	own              [udp.MaxDatagram]byte // for the packet of a player
	playing          []*side
	ticking          bool
	transcoder       *transcode.Client // nil until it is needed; a write also needs control
	converting       map[uint32]*side  // by converter.id
	refused          session.Refusals

	changesMu sync.Mutex
	changes   map[*call]struct{}
	keyed     chan struct{} // see Keyed
}

// New returns a gateway without sessions.
func New(c Config) *Gateway {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return &Gateway{
		config: c, now: time.Now, keyed: make(chan struct{}),
		calls: map[string]*call{}, ports: map[netip.AddrPort]*port{}, changes: map[*call]struct{}{},
	}
}

// Put creates or updates a session. An error, such as session.ErrInvalid or
// session.ErrPortInUse, leaves the gateway unchanged.
func (g *Gateway) Put(s session.Session) error {
	if err := g.put(s); err != nil {
		return fmt.Errorf("put media session: %w", err)
	}
	return nil
}

func (g *Gateway) put(s session.Session) error {
	specs, err := prepare(s)
	if err != nil {
		return fmt.Errorf("%w: %w", session.ErrInvalid, err)
	}
	g.control.Lock()
	defer g.control.Unlock()
	c := g.calls[s.ID]
	var resume []storedSide
	if c == nil {
		c = newCall(g, s)
		if resume, err = decodeResume(s.Resume); err != nil {
			g.config.Log.Warn("media session starts without its stored state", "session", s.ID, "error", err)
		}
	}
	old := c.ports
	ports, err := g.open(specs, old)
	if err != nil {
		return err
	}
	for i := range specs {
		for _, addr := range specs[i].addresses() {
			ports[addr].socket.SetAudio(specs[i].kind == session.Audio)
		}
	}
	g.mu.Lock()
	g.calls[s.ID] = c
	c.configure(specs, ports, resume)
	g.mu.Unlock()
	old.closeExcept(ports)
	return nil
}

// open returns the ports that the sides need, and binds those that are not in old.
func (g *Gateway) open(specs []spec, old portSet) (ports portSet, err error) {
	if g.closed {
		return nil, net.ErrClosed
	}
	if g.loop == nil {
		if g.loop, err = udp.Start(udp.Options{Period: period, FreeBind: true, DSCP: g.config.DSCP}); err != nil {
			return nil, err
		}
	}
	ports = portSet{}
	for i := range specs {
		for _, addr := range specs[i].addresses() {
			p := old[addr]
			if p == nil {
				p = &port{gateway: g}
				p.socket, err = g.loop.Listen(addr, 0, p.receive)
			}
			if errors.Is(err, syscall.EADDRINUSE) {
				err = fmt.Errorf("%w: %s", session.ErrPortInUse, addr)
			}
			if err != nil {
				ports.closeExcept(old)
				return nil, err
			}
			ports[addr] = p
		}
	}
	return ports, nil
}

// Delete ends a session, frees its ports and returns its last report.
func (g *Gateway) Delete(id string) (session.Report, bool) {
	g.control.Lock()
	defer g.control.Unlock()
	c := g.calls[id]
	if c == nil {
		return session.Report{}, false
	}
	return g.remove(c), true
}

func (g *Gateway) remove(c *call) session.Report {
	g.mu.Lock()
	report, ports := c.report(), c.ports
	c.configure(nil, nil, nil)
	delete(g.calls, c.id)
	g.mu.Unlock()
	ports.closeExcept(nil)
	g.changesMu.Lock()
	defer g.changesMu.Unlock()
	delete(g.changes, c)
	return report
}

// Close ends all sessions. It may be called again.
func (g *Gateway) Close() {
	g.control.Lock()
	defer g.control.Unlock()
	g.closed = true
	for _, c := range g.calls {
		g.remove(c)
	}
	if g.transcoder != nil {
		g.transcoder.Close()
	}
	if g.loop != nil {
		_ = g.loop.Close() // the descriptors are released in any case
	}
}

// Report returns the report of one session.
func (g *Gateway) Report(id string) (session.Report, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c := g.calls[id]; c != nil {
		return c.report(), true
	}
	return session.Report{}, false
}

// Reports returns the reports of all sessions, in no order.
func (g *Gateway) Reports() []session.Report {
	g.mu.Lock()
	ids := slices.AppendSeq(make([]string, 0, len(g.calls)), maps.Keys(g.calls))
	g.mu.Unlock()
	reports := make([]session.Report, 0, len(ids))
	for _, id := range ids {
		if r, ok := g.Report(id); ok {
			reports = append(reports, r)
		}
	}
	return reports
}

// Totals returns the gateway's counters.
func (g *Gateway) Totals() (t session.Totals) {
	for _, r := range g.Reports() {
		t.Sessions++
		if r.OneWay() {
			t.OneWay++
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	t.Packets, t.Dropped = g.packets, g.dropped
	t.Transcoded, t.CodecsDown, t.Refused = len(g.converting)/2, g.transcoder.Down(), g.refused
	t.AMRFailures = g.transcoder.AMRFailures()
	return t
}
