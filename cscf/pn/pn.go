// Package pn is a P2P-SIP node: a SIP registrar and proxy whose location service is a
// Chord ring. Phones use any PN. docs/reference/ring.md has the way of a request.
//
// It opens its own SIP sockets and needs no controller. It hosts a cluster's media server,
// relay, IBCF and notifier, and knows the calls of its own phones, whose records it keeps.
// It has no standby.
//
// Invariants:
//   - findResponsiblePN is all that the SIP layer knows of the ring's shape.
//   - A REGISTER gets its 200 when the owner and its replicas have stored the contacts, or
//     this PN alone if it reaches no owner.
//   - A call between two phones of one PN waits for no other PN.
//   - A request leaves the ring only to a trunk, to its cluster, or to a flow that a phone has
//     registered or called from. It has been authenticated by then, or has the tokens of a
//     dialog, or is an ACK.
//   - All SIP runs under one lock: a phone's message on the reader of its socket, the rest
//     on the PN's goroutine. Each query of another PN has its own goroutine.
//
// Failure modes: a request whose next PN goes down is routed anew unless it has had a
// response. A phone behind a NAT or on a connection needs the PN that holds its flow, for
// new calls until it has registered elsewhere, and for the requests of its dialogs.
package pn

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/alg"
	"bellwether/cscf/eventrouter/timers"
	"bellwether/cscf/pn/audio"
	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
	"bellwether/media/mediaserver"
	"bellwether/media/relay"
)

const maxTransactions = 100_000

// Config describes a PN.
type Config struct {
	Home   home.Network
	Secret []byte         // of the ring; a PN that has been removed knows it, too
	SIP    netip.AddrPort // for UDP and TCP; TLS is one port above
	Public netip.Addr     // what phones reach, behind a 1:1 NAT; zero: the address of SIP
	TLS    *tls.Config    // nil: phones cannot use TLS
	Ring   overlay.Config // without its callbacks
	// Trust, if nil, has a flow token count without a signature.
	Trust    flowtoken.Trust
	AudioDir string
	// WSPort and WSSPort are for SIP over WebSocket; 0: none. WSSPort needs TLS.
	WSPort, WSSPort uint16
	// Records needs only its Queue, Dir, KeepDays and Charge.
	Records calls.RecordsConfig
	Log     *slog.Logger
	// Serving, if not nil, is called once when phones are served. After a restart that is before
	// the PN has rejoined the ring, and before Start returns. It must not block.
	Serving func(*PN)
	// Machine opens the sockets.
	Machine machine.Machine
}

func (c Config) besideCluster() bool { return c.Records.Dir == "" && c.Records.Queue != nil }

// reached is where phones reach the PN.
func (c Config) reached() netip.AddrPort {
	return netip.AddrPortFrom(cmp.Or(c.Public, c.SIP.Addr()), c.SIP.Port())
}

// PN is a running node: its parts, and the proxy between them. Its exported methods are safe for concurrent use.
type PN struct {
	Peers     *peers.Peers
	Directory *directory.Directory
	Calls     *calls.Calls
	Audio     *audio.Audio
	Trunks    Trunks
	Reports   Reports

	cfg    Config
	self   chord.Peer
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	left   chan struct{}

	sockets *transport.Sockets
	sealer  *flowtoken.Sealer
	events  *userEvents
	media   *mediaserver.Server
	alg     *alg.ALG
	relay   *relay.Gateway
	queue   eventQueue

	sipMu      sync.Mutex // held for an event, or for a message of a phone; it guards the rest
	layer      *transaction.Layer
	mediaLayer *transaction.Layer // below media
	gateway    *transaction.Layer // see Attach
	hops       hops
	auth       authenticator
}

// eventQueue has what waits for the PN's goroutine.
type eventQueue struct {
	timers *timers.Wheel
	wake   chan struct{} // capacity 1

	mu     sync.Mutex
	events []func()
}

// Start opens the SIP ports and enters the ring. It returns when the PN is in the ring, or
// has found that it is cut off, or when ctx ends.
func Start(ctx context.Context, cfg Config) (*PN, error) {
	p := &PN{
		cfg: cfg, self: cfg.Ring.Self, left: make(chan struct{}), sealer: flowtoken.NewSealer(cfg.Secret, cfg.Trust),
		queue: eventQueue{timers: timers.New(), wake: make(chan struct{}, 1)}, hops: hops{groups: map[chord.Peer]uint32{}},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if err := p.load(); err != nil {
		p.cancel()
		_ = cfg.Ring.Listener.Close()
		return nil, err
	}
	p.Directory.Configure(&cfg.Ring)
	cfg.Ring.Expendable = audio.Expendable
	cfg.Ring.Receive = func(from chord.Peer, payload []byte) { p.post(func() { p.fromRing(from, payload) }) }
	cfg.Ring.Down = func(peer chord.Peer) {
		p.post(func() { // behind what the peer has sent
			p.Peers.Down(peer)
			p.Calls.EndMusic(peer)
			p.events.ringChanged()
			p.layer.Unreachable(p.hops.of(peer))
		})
	}
	p.wg.Go(p.runRelay)
	// A joining PN owns its first users long before its last, and serves them meanwhile.
	cfg.Ring.Entering = func(o *overlay.Overlay) {
		p.Peers.Enter(o)
		p.Directory.Load(&p.wg)
		p.startTrunks()
		p.wg.Go(p.run)
		cfg.Machine.Heart.Watch(p.ctx, p.probe)
		p.wg.Go(p.watchAwaited)
		p.Audio.Enter()
		p.Calls.Start()
		if kept := o.Kept(); len(kept) > 0 { // after a restart its own phones do not wait for the ring
			p.resumeFlows(kept)
			p.serve()
		}
	}
	if _, err := overlay.Start(ctx, cfg.Ring); err != nil {
		p.Close()
		return nil, err
	}
	p.wg.Go(p.events.scanUsers)
	p.Directory.Run(&p.wg)
	p.Audio.Start()
	p.serve()
	return p, nil
}

// serve begins to read the phones' sockets, once.
func (p *PN) serve() {
	if !p.Peers.Serving.Swap(true) {
		if p.sockets.Serve(); p.cfg.Serving != nil {
			p.cfg.Serving(p)
		}
	}
}

// Close stops the PN, which is then down for the others.
func (p *PN) Close() {
	if !p.Peers.Serving.Load() {
		p.media.Stop() // its stored calls wait for the next start
	} else {
		p.media.Close()
	}
	p.events.notifier.Stop() // needs the sockets
	p.cancel()
	p.sockets.Close()
	if p.Peers.Ring != nil { // else Start has failed early
		p.Peers.Ring.Close()
	}
	p.wg.Wait()
}

// post has fn run on the PN's goroutine. It does not block.
func (p *PN) post(fn func()) {
	p.queue.mu.Lock()
	p.queue.events = append(p.queue.events, fn)
	p.queue.mu.Unlock()
	select {
	case p.queue.wake <- struct{}{}:
	default:
	}
}

func (p *PN) after(d time.Duration, fn func()) (stop func()) {
	return p.queue.timers.AfterIn(env{p}, d, fn)
}

func (p *PN) run() {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var events []func()
	for seconds := 0; ; {
		select {
		case <-p.ctx.Done():
			return
		case now := <-tick.C:
			if seconds++; seconds%60 == 0 {
				p.post(func() { p.auth.forgetNonces(now) })
			}
			p.sockets.KeepAlive(now)
		case <-p.queue.wake:
		}
		p.queue.mu.Lock()
		events, p.queue.events = p.queue.events, events[:0]
		p.queue.mu.Unlock()
		p.sipMu.Lock()
		for _, fn := range events {
			fn()
		}
		p.sipMu.Unlock()
		clear(events)
	}
}

// hops numbers the PNs, since a transaction.Peer names one by a number. sipMu guards it.
type hops struct {
	groups map[chord.Peer]uint32
	pns    []chord.Peer // by that number less one
}

// of returns a PN as a next hop.
func (h *hops) of(pn chord.Peer) transaction.Peer {
	if h.groups[pn] == 0 {
		h.pns = append(h.pns, pn)
		h.groups[pn] = uint32(len(h.pns))
	}
	return transaction.Peer{Group: h.groups[pn]}
}

// pn is the inverse of of.
func (h *hops) pn(hop transaction.Peer) chord.Peer { return h.pns[hop.Group-1] }

func (p *PN) fromRing(from chord.Peer, payload []byte) {
	if len(payload) == 0 {
		return
	}
	switch kind, body := payload[0], payload[1:]; kind {
	case peers.SipPayload:
		if m, err := sipmsg.Parse(body); err == nil {
			p.layer.Receive(m, p.hops.of(from))
		}
	case peers.QueryPayload:
		p.Peers.ReceiveQuery(from, body)
	case peers.ReplyPayload:
		p.Peers.ReceiveReply(from, body)
	}
}

// env is the transaction.Env.
type env struct{ *PN }

func (e env) Now() time.Time                                 { return time.Now() }
func (e env) After(d time.Duration, fn func()) (stop func()) { return e.after(d, fn) }
func (e env) Post(fn func())                                 { e.post(fn) }

func (e env) Send(to transaction.Peer, raw []byte) {
	e.Reports.traceSent(to, raw)
	switch {
	case to.Group != 0 && e.hops.pn(to) == e.self: // as its own hub
		e.post(func() { e.fromRing(e.self, append([]byte{peers.SipPayload}, raw...)) })
	case to.Group != 0:
		e.Peers.Ring.Send(e.hops.pn(to), append([]byte{peers.SipPayload}, raw...))
	case transport.IsTrunks(to.Flow):
		e.inMemory(e.Trunks.layer, corePeer, raw)
	case transport.IsCluster(to.Flow):
		e.toGateway(to, raw)
	case transport.IsMedia(to.Flow):
		e.overMediaFlow(e.mediaLayer, raw)
	case !e.sockets.Send(to.Flow, raw):
		e.post(func() { e.layer.Unreachable(to) })
	}
}
