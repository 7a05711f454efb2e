// Package overlay runs one peer of a Chord ring: the shell of package chord, with links
// over mutual TLS, heartbeats, and the records in a journal.
//
// It knows nothing of SIP or of what the records mean, and issues no certificates.
//
// Invariants:
//   - A peer is its address, and its certificate names that host. So its places on the
//     circle are not its own choice, but for the port.
//   - A record is acknowledged only when it is in the journal.
//   - Messages to a peer arrive once and in order, or it is reported down. That holds while its
//     link changes between a direct one and one that a third peer forwards.
//   - A new peer founds no ring because its bootstrap peers are down, unless told to.
//   - A peer that has entered a ring always starts again, and waits only for the peers that it
//     knew last: its bootstrap peers may have left.
//
// Failure modes: a peer is down when neither this one nor one that could forward has had an
// answer for a second, or on a long path for some round trips. While nothing waits on it, that
// takes up to 7 s more. While the journal fails, a Put that needs this peer fails, and
// lookups go on.
//
// No lock is held during a callback but IsUser, Expendable and MayForward, which must not block.
package overlay

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/ha"
	"bellwether/ha/chord"
)

// Config describes a peer.
type Config struct {
	Clock *ha.SteadyClock // by which records expire; nil: the time of day

	Self        chord.Peer   // where the others reach Listener
	Listener    net.Listener // the Overlay closes it
	Certificate tls.Certificate
	Roots       *x509.CertPool // of the ring
	Trust       Trust          // if not nil, in place of Certificate and Roots
	Bootstrap   string         // host:port values, separated by spaces; "": found a ring
	NewRing     bool           // found a ring also if no bootstrap peer answers
	Store       ha.Store       // of this peer alone
	Log         *slog.Logger
	// Ordinary has the peer attach to a super node and take no place on the circle, unless
	// Store says that it has been a super node. An ordinary node founds no ring.
	Ordinary bool
	// MayForward reports whether this peer forwards for others while it is an ordinary node; nil: it
	// does not. It is called at each tick, with a lock held.
	MayForward func() bool
	// PromoteAbove is how many users this peer may own before it has an ordinary node of
	// the ring promoted; 0: any number.
	PromoteAbove int
	// IsUser reports whether a record, unless deleted or expired, makes its key count as a
	// user; nil: every record does. It is called with a lock held.
	IsUser func(key, name string) bool
	// Expendable is that of chord.Config. It is called with a lock held.
	Expendable func(name string) bool
	// Receive, if not nil, gets what another peer has given to Send, in order.
	Receive func(from chord.Peer, payload []byte)
	// Down, if not nil, hears that messages to a peer may have been lost.
	Down func(chord.Peer)
	// Changed, if not nil, hears of the keys whose records have changed at this keeper.
	Changed func(keys []string)
	// Entering, if not nil, gets the Overlay before Start enters a ring. A joining peer takes
	// its keys over one arc after the other, and can so serve each before Start returns.
	Entering func(*Overlay)
	// Dial opens a connection to a peer; nil: by TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	virtualNodes = 64
	joinRate     = 2 // peers a second that may join by way of one peer
)

// Overlay is a running peer. It is safe for concurrent use.
type Overlay struct {
	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	journal *journal
	joins   *rate.Limiter
	refusal rate.Sometimes // bounds what strangers can log
	gate    gate
	volume  volume

	mu      sync.Mutex
	node    *chord.Node
	joined  bool // Start has returned
	lookups map[uint64]func(chord.Result)
	puts    map[uint64]func(error)
	links
	outages map[chord.Peer]outages
	faults  map[chord.Fault]time.Time // when each was logged
	super   chord.Peer                // as logged
}

// Start returns when the peer is in a ring and has the records of its keys, or as an
// ordinary node is attached, or when ctx ends. Records of more than 4 kB follow; see Status.Fetching.
func Start(ctx context.Context, cfg Config) (*Overlay, error) {
	if cfg.Roots == nil && cfg.Trust == nil { // which would mean those of the system
		return nil, errors.Join(errors.New("start a peer: it has no roots to check certificates against"), cfg.Listener.Close())
	}
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	o := &Overlay{
		cfg: cfg, journal: newJournal(cfg.Store, cfg.Log), joins: rate.NewLimiter(joinRate*virtualNodes, 2*joinRate*virtualNodes),
		refusal: rate.Sometimes{First: 5, Interval: 10 * time.Second},
		node: chord.New(chord.Config{
			Self: cfg.Self, VirtualNodes: virtualNodes, FirstSeq: rand.Uint64() >> 1, IsUser: cfg.IsUser, PromoteAbove: cfg.PromoteAbove,
			TimeOfDay: time.Now, Expendable: cfg.Expendable,
		}),
		lookups: map[uint64]func(chord.Result){}, puts: map[uint64]func(error){},
		links:   newLinks(),
		outages: map[chord.Peer]outages{}, faults: map[chord.Fault]time.Time{},
	}
	o.ctx, o.cancel = context.WithCancel(context.Background())
	last, err := o.journal.load(o.node.Restore)
	if err == nil {
		if cfg.Ordinary && !last.super {
			o.node.Attach()
		}
		o.forwarding = o.mayForward()
		if cfg.Entering != nil {
			cfg.Entering(o)
		}
		o.wg.Go(func() { o.journal.run(o.ctx) })
		o.wg.Go(o.accept)
		o.wg.Go(o.tick)
		err = o.enter(ctx, last)
	}
	if err != nil {
		o.Close()
		return nil, err
	}
	stored := make(chan struct{})
	o.step(func(time.Time) {
		o.joined = true
		for _, p := range last.peers { // it may be on the other side of a partition
			if !slices.Contains(o.node.Peers(), p) {
				o.node.Expect(p)
			}
		}
		if !o.node.Ordinary() {
			o.journal.setSuper(true)
		}
		o.rememberPeers()
		o.journal.afterWrite(func(error) { close(stored) })
	})
	select {
	case <-stored: // so that it is a member after a crash, too; the journal logs a failure, and retries
	case <-ctx.Done():
	case <-o.ctx.Done():
	}
	return o, nil
}

// Close stops the peer without a word to the others, and ends pending requests with
// net.ErrClosed. It leaves Config.Store open.
func (o *Overlay) Close() {
	o.mu.Lock()
	o.cancel()
	lookups, puts := o.lookups, o.puts
	o.lookups, o.puts = nil, nil
	o.mu.Unlock()
	_ = o.cfg.Listener.Close()
	o.wg.Wait()
	for _, done := range lookups {
		done(chord.Result{Err: net.ErrClosed})
	}
	for _, done := range puts {
		done(net.ErrClosed)
	}
}

// step runs f on the node and carries out the node's output. It reports false after Close.
func (o *Overlay) step(f func(now time.Time)) bool {
	o.mu.Lock()
	if o.ctx.Err() != nil {
		o.mu.Unlock()
		return false
	}
	f(time.Now())
	out := o.node.Flush()
	o.journal.add(out.Changes)
	for _, m := range out.Messages {
		if m.Durable {
			o.sendAfterWrite(m)
		} else {
			o.send(m)
		}
	}
	for _, f := range out.Faults {
		o.reportFault(f)
	}
	if why := out.Promote; why.Peer != "" {
		o.wg.Go(func() { o.promoteFor(why) })
	}
	var callbacks []func()
	for _, r := range out.Results {
		if done := o.lookups[r.Seq]; done != nil {
			callbacks = append(callbacks, func() { done(r) })
		} else if done := o.puts[r.Seq]; done != nil {
			o.journal.afterWrite(func(err error) { done(cmp.Or(r.Err, err)) })
		}
		delete(o.lookups, r.Seq)
		delete(o.puts, r.Seq)
	}
	o.mu.Unlock()
	if len(out.Copies) > 0 && o.cfg.Changed != nil {
		o.cfg.Changed(out.Copies)
	}
	for _, callback := range callbacks {
		callback()
	}
	return true
}

// sendAfterWrite sends a Durable message when the journal has the changes so far, or has failed.
func (o *Overlay) sendAfterWrite(m chord.Message) {
	if o.journal.failing.Load() { // the next attempt would hold up the copying of arcs
		m.Incomplete = true
		o.send(m)
		return
	}
	o.journal.afterWrite(func(err error) {
		m.Incomplete = m.Incomplete || err != nil
		o.step(func(time.Time) {
			if !o.node.Left() {
				o.send(m)
			}
		})
	})
}

func (o *Overlay) tick() {
	ticker := time.NewTicker(chord.TickInterval)
	defer ticker.Stop()
	for ticks := 1; ; ticks++ {
		select {
		case <-o.ctx.Done():
			return
		case <-ticker.C:
		}
		o.step(func(now time.Time) {
			o.node.Tick(o.cfg.Clock.Now())
			o.tendForwarding(now)
			o.tendLinks(now, ticks)
			o.volume.tick()
			o.reportPeers(now)
			o.reportSuper()
			if ticks%chord.RoundTicks == 0 {
				o.rememberPeers()
			}
		})
	}
}

// rememberPeers stores the peers that a restart may turn to.
func (o *Overlay) rememberPeers() {
	if o.joined {
		o.journal.setPeers(slices.Concat(o.node.Peers(), o.node.DownPeers()))
	}
}

// Lookup finds the owner of a key. done is called once, perhaps before Lookup returns.
func (o *Overlay) Lookup(key string, done func(chord.Result)) {
	if !o.step(func(time.Time) { o.lookups[o.node.Lookup(o.cfg.Clock.Now(), chord.Hash(key))] = done }) {
		done(chord.Result{Err: net.ErrClosed})
	}
}

// Get is chord.Node.Get.
func (o *Overlay) Get(key string) ([]chord.Record, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	return o.node.Get(o.cfg.Clock.Now(), key)
}

// Owned is chord.Node.Owned.
func (o *Overlay) Owned(name string) (records []chord.Record) {
	o.step(func(time.Time) { records = o.node.Owned(o.cfg.Clock.Now(), name) })
	return records
}

// Put changes records of a key that this peer owns; see chord.Node.Put. done is called
// once, perhaps before Put returns, and without an error only when this peer and the
// replicas have the records in their journals.
func (o *Overlay) Put(key string, records []chord.Record, done func(error)) {
	err := net.ErrClosed
	o.step(func(now time.Time) {
		var seq uint64
		if seq, err = o.node.Put(o.cfg.Clock.Now(), key, records...); err == nil {
			o.puts[seq] = done
		}
	})
	if err != nil {
		done(err)
	}
}

// Send passes a payload of up to 1 MB to another peer. It does not block.
func (o *Overlay) Send(to chord.Peer, payload []byte) {
	o.step(func(time.Time) {
		if !o.node.Left() { // or the receiver would take this peer for one that is back
			o.send(chord.Message{Type: chord.MsgPayload, To: to, Payload: payload, Ordinary: o.node.Ordinary()})
		}
	})
}

// Forget takes a peer that is down for one that has left, and reports whether it was down.
func (o *Overlay) Forget(p chord.Peer) (down bool) {
	o.step(func(time.Time) {
		if down = slices.Contains(o.node.DownPeers(), p); down {
			o.node.Forget(p)
			o.rememberPeers()
		}
	})
	return down
}

// IsDown is chord.Node.IsDown.
func (o *Overlay) IsDown(p chord.Peer) (down bool) {
	o.step(func(time.Time) { down = o.node.IsDown(p) })
	return down
}

// Complete is chord.Node.Complete.
func (o *Overlay) Complete() (complete bool) {
	o.step(func(time.Time) { complete = o.node.Complete() })
	return complete
}

// Status is what a peer knows of the ring.
type Status struct {
	VNodes            []chord.VNodeStatus
	Peers, Down       []chord.Peer // super nodes
	Owned, Replicated int          // users
	Fetching          int          // keys whose large records are still to be copied to this peer
	Traffic           int          // IP bytes a second on its links, both ways, in the last minute; the headers are estimated

	Ordinary bool         // it has no VNodes then
	Super    chord.Peer   // that an ordinary node is attached to; "": none answers
	Attached []chord.Peer // the ordinary nodes of a super node
}

// Status returns the zero value after Close.
func (o *Overlay) Status() (s Status) {
	o.step(func(now time.Time) {
		s.Peers, s.Down, s.Attached = o.node.Peers(), o.node.DownPeers(), o.node.Attached()
		s.Owned, s.Replicated = o.node.Users(o.cfg.Clock.Now())
		s.Fetching, s.Traffic = o.node.Fetching(), o.volume.perSecond()
		if s.Ordinary = o.node.Ordinary(); s.Ordinary {
			s.Super = o.node.Super()
		} else {
			s.VNodes = o.node.VNodes()
		}
	})
	return s
}
