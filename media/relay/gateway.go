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
// Each core has a shard of the sessions. The kernel may forward plain RTP; see package offload.
//
// Lock order: Gateway.control, shard.mu (two only with control), Gateway.mu, the locks of
// packages webrtc and udp, Gateway.changesMu.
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
	"sync/atomic"
	"syscall"
	"time"

	"bellwether/controller/machine"
	"bellwether/media/relay/offload"
	"bellwether/media/relay/session"
	"bellwether/media/relay/transcode"
	"bellwether/media/stream/udp"
)

// period is the time between two rounds of a loop under load. A longer one saves wakeups and
// adds delay. Up to four loops together wake only as often as one alone.
func period(loops int) time.Duration { return time.Duration(min(loops, 4)) * 500 * time.Microsecond }

// Config configures a Gateway. Its functions run concurrently, and must not block or call the Gateway.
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

	// Lease returns for how long the gateway may still send from its addresses; nil: for ever.
	Lease func() time.Duration

	Machine machine.Machine // opens the sockets
	Offload offload.Table   // nil: the kernel forwards nothing
}

// Gateway forwards the media of its sessions. It is safe for concurrent use.
type Gateway struct {
	config Config
	now    func() time.Time

	control sync.Mutex // serialises Put, Delete and Close, so that their system calls delay no packet
	closed  bool
	shards  []*shard

	revision  atomic.Uint64                // grows at each change of a session
	addresses atomic.Pointer[[]netip.Addr] // see hasAddress

	mu         sync.RWMutex             // a write also needs control, except to refused
	calls      map[string]*call         // by ID
	ports      map[netip.AddrPort]*port // by local and by public address
	portsAt    map[netip.Addr]int       // the uses of each of addresses
	transcoder *transcode.Client        // nil until it is needed
	converting map[uint32]*side         // by converter.id
	refused    session.Refusals

	changesMu sync.Mutex
	changes   map[*call]struct{}
	keyed     chan struct{} // see Keyed
}

// New returns a gateway without sessions.
func New(c Config) *Gateway {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	g := &Gateway{
		config: c, now: time.Now, keyed: make(chan struct{}), portsAt: map[netip.Addr]int{},
		calls: map[string]*call{}, ports: map[netip.AddrPort]*port{}, changes: map[*call]struct{}{},
	}
	g.addresses.Store(new([]netip.Addr))
	for range cores {
		g.shards = append(g.shards, &shard{gateway: g})
	}
	return g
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
		c.shard.Store(g.shardFor(specs))
		if resume, err = decodeResume(s.Resume); err != nil {
			g.config.Log.Warn("media session starts without its stored state", "session", s.ID, "error", err)
		}
	}
	old := c.ports
	ports, err := c.open(specs)
	if err != nil {
		return err
	}
	for i := range specs {
		for _, addr := range specs[i].addresses() {
			ports[addr].socket.SetAudio(specs[i].kind == session.Audio)
		}
	}
	c.gather(specs)
	sh := c.lock()
	if g.calls[s.ID] == nil {
		sh.sessions++
		g.mu.Lock()
		g.calls[s.ID] = c
		g.mu.Unlock()
	}
	c.configure(specs, ports, resume)
	sh.unlock()
	old.closeExcept(ports)
	return nil
}

// open returns the ports that the sides need, and binds those that the call lacks.
func (c *call) open(specs []spec) (ports portSet, err error) {
	g, sh, old := c.gateway, c.shard.Load(), c.ports
	if g.closed {
		return nil, net.ErrClosed
	}
	if sh.loop == nil {
		options := udp.Options{Period: period(len(g.shards)), MaxBacklog: int(maxBacklog / frameTime), FreeBind: true, DSCP: g.config.DSCP, Machine: g.config.Machine}
		if sh.loop, err = udp.Start(options); err != nil {
			return nil, err
		}
	}
	ports = portSet{}
	for i := range specs {
		for _, addr := range specs[i].addresses() {
			p := old[addr]
			if p == nil {
				p = &port{call: c}
				p.socket, err = sh.loop.Listen(addr, 0, p.receive)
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
	sh := c.lock()
	report, ports := c.report(), c.ports
	c.configure(nil, nil, nil)
	c.deleted = true
	sh.sessions--
	sh.unlock()
	g.mu.Lock()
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
	for _, sh := range g.shards {
		if sh.loop != nil {
			_ = sh.loop.Close() // the descriptors are released in any case
		}
	}
}

// Report returns the report of one session.
func (g *Gateway) Report(id string) (r session.Report, ok bool) {
	ok = g.with(id, func(c *call) { r = c.report() })
	return r, ok
}

func (g *Gateway) ids() []string {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return slices.AppendSeq(make([]string, 0, len(g.calls)), maps.Keys(g.calls))
}

// Reports returns the reports of all sessions, in no order.
func (g *Gateway) Reports() []session.Report {
	ids := g.ids()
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
	for _, id := range g.ids() {
		g.with(id, func(c *call) {
			if t.Sessions++; c.report().OneWay() {
				t.OneWay++
			}
			t.Offloaded += c.inKernel(g.now())
		})
	}
	for _, sh := range g.shards {
		sh.mu.Lock()
		t.Packets, t.Dropped, t.OffloadedPackets = t.Packets+sh.packets, t.Dropped+sh.dropped, t.OffloadedPackets+sh.offloaded
		sh.mu.Unlock()
	}
	g.mu.RLock()
	defer g.mu.RUnlock()
	t.Transcoded, t.CodecsDown, t.Refused = len(g.converting)/2, g.transcoder.Down(), g.refused
	t.AMRFailures = g.transcoder.AMRFailures()
	return t
}
