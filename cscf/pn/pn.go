// Package pn is a P2P-SIP node: a SIP registrar and proxy whose location service is a
// Chord ring. Phones use any PN. docs/guides/ring.md has the way of a request.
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
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/front/guard"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/eventrouter/timers"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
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
	Trust    Trust
	AudioDir string
	// WSPort and WSSPort are for SIP over WebSocket; 0: none. WSSPort needs TLS.
	WSPort, WSSPort uint16
	// Calls, if not nil, says that the ring is beside a cluster. It has been opened.
	Calls *Calls
	// Records is for a standalone ring.
	Records Records
	// Charge, if not nil, makes the PN one of the cluster. It returns when the cluster has
	// call records on disk.
	Charge func(context.Context, []cdr.Record) error
	Log    *slog.Logger
	// Serving, if not nil, is called once when phones are served. After a restart that is before
	// the PN has rejoined the ring, and before Start returns. It must not block.
	Serving func(*PN)
	// Machine opens the sockets.
	Machine machine.Machine
}

// PN is a running node. Its exported methods are safe for concurrent use.
type PN struct {
	kv.Audio
	audio *ringAudio

	cfg     Config
	self    chord.Peer
	public  netip.AddrPort
	ring    *overlay.Overlay
	sockets *sockets
	guard   *guard.Guard
	sealer  *sealer
	timers  *timers.Wheel
	digest  *digest.Server
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	media   *mediaserver.Server
	mailer  *voicemail.Mailer
	teams   sync.Map // the members of each mailbox that has had any; see teamChanged
	calls   *Calls
	entered chan struct{} // closed when ring and media are set
	serving atomic.Bool   // phones are served
	queries queries
	left    chan struct{}
	hasLeft func() // closes left

	handlers sync.Map // of Handle, by service
	copies   copies

	st    atomic.Pointer[state.State] // see state
	alg   *alg.ALG
	relay *relay.Gateway
	lan   *lan

	halves     halves
	referrals  charging.Referrals
	cdrs       *Calls              // nil: it keeps no call records
	replicator *replica.Replicator // nil beside a cluster
	reports    reports
	lamps      *notifier.Notifier
	attachedTo sync.Map // the ordinary nodes of each super node; see askOne

	plan      plan
	directory directory
	trunks    trunks
	gateway   *transaction.Layer // see Attach; under sipMu

	notifier *notifier.Notifier
	rescan   chan struct{} // capacity 1; see scanUsers

	mu     sync.Mutex
	events []func()
	wake   chan struct{} // capacity 1

	sipMu    sync.Mutex // held for an event, or for a message of a phone
	layer    *transaction.Layer
	groups   map[chord.Peer]uint32 // a transaction.Peer names a PN by a number
	peers    []chord.Peer          // by that number less one
	logGuess rate.Sometimes
	uses     map[string]*digest.Uses

	mediaLayer *transaction.Layer // below media; also under sipMu
}

// Start opens the SIP ports and enters the ring. It returns when the PN is in the ring, or
// has found that it is cut off, or when ctx ends.
func Start(ctx context.Context, cfg Config) (_ *PN, err error) {
	p := &PN{
		cfg: cfg, self: cfg.Ring.Self, public: netip.AddrPortFrom(cmp.Or(cfg.Public, cfg.SIP.Addr()), cfg.SIP.Port()),
		guard: guard.New(guard.Default()), sealer: newSealer(cfg.Secret), timers: timers.New(), wake: make(chan struct{}, 1),
		// The counts of nonces are in memory, so a nonce is good only in this run of this PN.
		digest: digest.NewServer(digest.Config{Secret: []byte(rand.Text()), Server: mathrand.Uint32()}),
		groups: map[chord.Peer]uint32{}, uses: map[string]*digest.Uses{}, logGuess: rate.Sometimes{Interval: time.Second},
		calls: cfg.Calls, entered: make(chan struct{}), queries: queries{waiting: map[uint64]waitingQuery{}}, left: make(chan struct{}),
	}
	p.plan.domain = cfg.Home.Domain
	p.copies.init()
	p.initTrunks()
	p.audio = newRingAudio(p)
	p.mailer = p.newMailer()
	p.Audio = p.audio.store
	p.hasLeft = sync.OnceFunc(func() { close(p.left) })
	if err = p.loadRelay(); err != nil {
		_ = cfg.Ring.Listener.Close()
		return nil, err
	}
	if p.sockets, err = listen(p); err != nil {
		_ = cfg.Ring.Listener.Close()
		return nil, err
	}
	if p.media, err = p.startMedia(); err != nil {
		p.sockets.close()
		_ = cfg.Ring.Listener.Close()
		return nil, fmt.Errorf("start the media server: %w", err)
	}
	p.startNotifier()
	p.loadCalls()
	p.Handle(usersService, p.answerUsers)
	p.answerForHolders()
	cfg.Ring.IsUser = func(_, name string) bool { return isPassword(name) }
	cfg.Ring.RefusesEarlier = p.plan.holders.Load
	cfg.Ring.Receive = func(from chord.Peer, payload []byte) { p.post(func() { p.fromRing(from, payload) }) }
	cfg.Ring.Changed = p.copies.add
	cfg.Ring.Down = func(peer chord.Peer) {
		p.post(func() { // behind what the peer has sent
			p.queries.down(peer)
			p.endMusic(peer)
			p.ringChanged()
			p.layer.Unreachable(p.peerOf(peer))
		})
	}
	p.layer = transaction.New(transaction.Config{
		SentBy: func(to transaction.Peer) string {
			return p.addressFor(to.Flow.Transport, to.Flow.Remote.Addr()).String()
		},
		Token: rand.Text()[:8], Secret: []byte(rand.Text()), Max: maxTransactions, Answered: p.answered,
		Registering: transaction.NewBudget(8192), Refusals: transaction.NewBudget(16384), Waiting: transaction.NewShares(64 << 20),
	}, env{p}, user{p})
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.wg.Go(p.runRelay)
	// A joining PN owns its first users long before its last, and serves them meanwhile.
	cfg.Ring.Entering = func(o *overlay.Overlay) {
		p.ring = o
		close(p.entered)
		p.startTrunks()
		p.wg.Go(p.run)
		p.audio.enter()
		p.wg.Go(p.watchCopies)
		p.startCalls()
		if kept := o.Kept(); len(kept) > 0 { // after a restart its own phones do not wait for the ring
			p.resumeFlows(kept)
			p.serve()
		}
	}
	if _, err = overlay.Start(ctx, cfg.Ring); err != nil {
		p.Close()
		return nil, err
	}
	p.wg.Go(p.scanUsers)
	p.wg.Go(p.keepShared)
	p.audio.start()
	p.wg.Go(p.auditServices)
	p.wg.Go(func() { p.mailer.Run(p.ctx) })
	p.serve()
	return p, nil
}

// serve begins to read the phones' sockets, once.
func (p *PN) serve() {
	if !p.serving.Swap(true) {
		if p.sockets.serve(); p.cfg.Serving != nil {
			p.cfg.Serving(p)
		}
	}
}

// Close stops the PN, which is then down for the others.
func (p *PN) Close() {
	if !p.serving.Load() {
		p.media.Stop() // its stored calls wait for the next start
	} else {
		p.media.Close()
	}
	p.notifier.Stop() // needs the sockets
	p.cancel()
	p.sockets.close()
	if p.ring != nil { // else Start has failed early
		p.ring.Close()
	}
	p.wg.Wait()
}

// post has fn run on the PN's goroutine. It does not block.
func (p *PN) post(fn func()) {
	p.mu.Lock()
	p.events = append(p.events, fn)
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (p *PN) after(d time.Duration, fn func()) (stop func()) {
	return p.timers.AfterIn(env{p}, d, fn)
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
				p.post(func() { p.forgetNonces(now) })
			}
			p.sockets.keepAlive(now)
		case <-p.wake:
		}
		p.mu.Lock()
		events, p.events = p.events, events[:0]
		p.mu.Unlock()
		p.sipMu.Lock()
		for _, fn := range events {
			fn()
		}
		p.sipMu.Unlock()
		clear(events)
	}
}

// peerOf returns another PN as a next hop.
func (p *PN) peerOf(pn chord.Peer) transaction.Peer {
	if p.groups[pn] == 0 {
		p.peers = append(p.peers, pn)
		p.groups[pn] = uint32(len(p.peers))
	}
	return transaction.Peer{Group: p.groups[pn]}
}

// The first byte of a payload between PNs.
const (
	sipPayload byte = 1 + iota
	queryPayload
	replyPayload
)

func (p *PN) fromRing(from chord.Peer, payload []byte) {
	if len(payload) == 0 {
		return
	}
	switch kind, body := payload[0], payload[1:]; kind {
	case sipPayload:
		if m, err := sipmsg.Parse(body); err == nil {
			p.layer.Receive(m, p.peerOf(from))
		}
	case queryPayload:
		p.receiveQuery(from, body)
	case replyPayload:
		p.receiveReply(from, body)
	}
}

// env is the transaction.Env.
type env struct{ *PN }

func (e env) Now() time.Time                                 { return time.Now() }
func (e env) After(d time.Duration, fn func()) (stop func()) { return e.after(d, fn) }
func (e env) Post(fn func())                                 { e.post(fn) }

func (e env) Send(to transaction.Peer, raw []byte) {
	e.traceSent(to, raw)
	switch {
	case to.Group != 0 && e.peers[to.Group-1] == e.self: // as its own hub
		e.post(func() { e.fromRing(e.self, append([]byte{sipPayload}, raw...)) })
	case to.Group != 0:
		e.ring.Send(e.peers[to.Group-1], append([]byte{sipPayload}, raw...))
	case isTrunks(to.Flow):
		e.inMemory(e.trunks.layer, corePeer, raw)
	case isCluster(to.Flow):
		e.toGateway(to, raw)
	case isMedia(to.Flow):
		e.overMediaFlow(e.mediaLayer, raw)
	case !e.sockets.send(to.Flow, raw):
		e.post(func() { e.layer.Unreachable(to) })
	}
}
