package mesh

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	pathProtocol = "bw-path/1"
	pingLen      = 8
	// gotEcho, in a ping, says that the ping before it was answered. The rest is the time.
	gotEcho = 1 << 63
	// For one attempt; it doubles with each that takes longer. A busy machine
	// that gives up and begins again and again gets nowhere.
	pathDial  = 500 * time.Millisecond
	roundDial = time.Second // two handshakes in a row
	maxRounds = 2           // ways round that a process opens at a time
	// Between two attempts; it doubles.
	pathAgain, pathAtMost, roundAtMost = 50 * time.Millisecond, 100 * time.Millisecond, time.Second
	// Connections that go round while the direct way is back end after a
	// while, not all at once.
	backAfter, backSpread = 20 * time.Second, 40 * time.Second
	// reconnectWithin is how long it takes a busy machine to make anew all connections
	// that ended when a way changed: two handshakes each, and an election among them.
	reconnectWithin = 1500 * time.Millisecond
)

// Member is a node with a port.
type Member struct {
	Name string
	Addr string // host:port
}

// way watches how a member is reached. It pings it over a connection of its
// own; an answer shows that both directions work. While Raft's heartbeats or the
// member's own pings show that, or the path is idle, it pings only once a second.
type way struct {
	m          *Mesh
	node, addr string
	silent     atomic.Bool // it answers by no way
	suspect    atomic.Bool // silent or relayed, and so of no use as a relay
	began      time.Time
	stop       context.CancelFunc // ends the watch; nil without one

	mu      sync.Mutex
	choice  *choice
	changed chan struct{}                 // closed when choice.via changes
	probing map[string]context.CancelFunc // ways round that are tried, by the node in between
	resumed chan struct{}                 // closed when the path is no longer idle

	attempt   int           // see candidates
	attempted time.Duration // when the attempt began
}

// now returns by which node the member is reached, "" for directly, and a
// channel that is closed when that changes.
func (w *way) now() (via string, changed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.choice.via, w.changed
}

// down reports whether the member is reached through a relay, and the direct link has not
// begun to answer again.
func (w *way) down() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.choice.via != "" && !w.choice.direct.steady(w.clock(), confirm)
}

// Ways are the members that are reached by way of another one, and by which.
func (m *Mesh) Ways() map[string]string {
	all := make(map[string]string)
	for node, w := range m.ways() {
		if via, _ := w.now(); via != "" {
			all[node] = via
		}
	}
	return all
}

// Turned has a value when Ways or Refused has changed, or Silent has grown, since it was last received from. It
// is for one receiver.
func (m *Mesh) Turned() <-chan struct{} { return m.turned }

// Steer sets the Ways of a mesh without a port. A nil Mesh has none.
func (m *Mesh) Steer(ways map[string]string) {
	if m == nil {
		return
	}
	for node, w := range m.ways() {
		via := ways[node]
		if m.ways()[via] == nil {
			via = ""
		}
		w.mu.Lock()
		changed := w.choice.via != via
		w.choice.via = via
		if changed {
			w.turn()
		}
		w.mu.Unlock()
		if changed {
			w.turned(via)
		}
	}
}

// turn lets those know who dial. It is called with mu held.
func (w *way) turn() {
	close(w.changed)
	w.changed = make(chan struct{})
}

// stir takes note that a way between nodes changes.
func (m *Mesh) stir() { m.calm.Store(int64(time.Since(m.began) + reconnectWithin)) }

// Reconnecting reports whether a member, which may be this one, is there and may be
// making its connections anew: it answers by some way, and within the last 1.5 s a way
// from here was replaced after a failure, or two others began to talk by way of this node. Any
// way counts, since connections with a third node may have gone round over it.
func (m *Mesh) Reconnecting(node string) bool {
	if time.Since(m.began) >= time.Duration(m.calm.Load()) {
		return false
	}
	w := m.ways()[node]
	if w == nil {
		return node == m.cfg.NodeName
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.choice.answers(w.clock())
}

// turned ends the connections that go by the way that was.
func (w *way) turned(via string) {
	select {
	case w.m.turned <- struct{}{}:
	default:
	}
	if via == "" {
		w.m.log.Info("no longer relaying; using the direct link to a node", "to", w.node)
		w.m.comeBack(w.node)
		return
	}
	w.m.log.Warn("direct link to a node is down in one or both directions; relaying", "to", w.node, "by", via)
	w.m.cut(w.node)
}

// IsCut reports whether a node is reached by way of another one. It may be asked
// of a nil Mesh.
func (m *Mesh) IsCut(node string) bool {
	if m == nil {
		return false
	}
	w := m.ways()[node]
	if w == nil {
		return false
	}
	via, _ := w.now()
	return via != ""
}

func (w *way) clock() time.Duration { return time.Since(w.began) }

// run looks at the answers until ctx ends.
func (w *way) run(ctx context.Context) {
	for period := pingEvery; ; {
		tick, resumed := w.next(period, idleTimeout)
		select {
		case <-ctx.Done():
			return
		case <-tick:
		case <-resumed:
		}
		mayIdle := len(w.m.ways()) >= SmallCluster && !w.m.relaysFor(w.node)
		w.mu.Lock()
		w.setIdle(mayIdle && w.choice.mayIdle(w.clock()))
		now := w.clock()
		w.choice.busy = w.m.allowance()
		relayed := w.choice.relayed(now)
		changed := w.choice.look(now)
		via := w.choice.via
		if changed {
			if w.turn(); !relayed { // a relay that works keeps its connections
				w.m.stir()
			}
		}
		w.probe(ctx, w.relays(now))
		period = w.choice.period(now)
		silent := !w.choice.answers(now)
		w.mu.Unlock()
		w.suspect.Store(silent || via != "")
		w.m.InUse(via)
		w.noteSilence(silent)
		if changed {
			w.turned(via)
		}
	}
}

// probe begins or ends to try the ways round. It is called with mu held.
func (w *way) probe(ctx context.Context, relays []string) {
	for via, stop := range w.probing {
		if !slices.Contains(relays, via) {
			stop()
			delete(w.probing, via)
		}
	}
	for _, via := range relays {
		if w.probing[via] != nil {
			continue
		}
		within, stop := context.WithCancel(ctx)
		w.probing[via] = stop
		w.choice.round[via] = new(route)
		w.m.wg.Add(1)
		go func() {
			defer w.m.wg.Done()
			defer stop()
			w.try(within, via)
		}()
	}
}

// try pings by one way until ctx ends.
func (w *way) try(ctx context.Context, via string) {
	most := pathAtMost
	if via != "" {
		most = roundAtMost
	}
	limit := pathDial
	if via != "" {
		limit = roundDial
	}
	for pause := pathAgain; ctx.Err() == nil; pause = min(2*pause, most) {
		c, err := w.open(ctx, via, limit)
		switch op, _ := errors.AsType[*net.OpError](err); {
		case via == "" && op != nil && op.Op == "dial":
			// Only the handshake needs more time on a busy machine. A longer connect would
			// wait out TCP's backoff after the link has returned.
		case errors.Is(err, context.DeadlineExceeded):
			limit = min(2*limit, w.m.cfg.HandshakeTimeout)
		case err == nil && w.ping(ctx, c, via):
			pause = pathAgain
		}
		if via == "" && answers(err) {
			w.refused()
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// answers reports whether the peer said no: both directions work.
func answers(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) || errors.Is(err, ErrRefused)
}

// refused takes a refusal of the direct way: the node is there, and its process
// is not, or not yet.
func (w *way) refused() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.choice.floor = w.clock()
}

func (w *way) open(ctx context.Context, via string, limit time.Duration) (net.Conn, error) {
	if via != "" {
		select {
		case w.m.rounds <- struct{}{}:
			defer func() { <-w.m.rounds }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if via == "" {
		return w.m.dialDirect(ctx, w.addr, w.node, pathProtocol)
	}
	return w.m.dialVia(ctx, via, w.node, pathProtocol)
}

// ping asks and notes answers until the connection ends, and reports whether
// there was one. A connection that has been silent for long is given up: TCP
// tries it ever more rarely.
func (w *way) ping(ctx context.Context, c net.Conn, via string) (answered bool) {
	every := pingEvery
	if via != "" {
		every = confirm
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer stop()
	ended := make(chan struct{})
	var echoed atomic.Int64 // when the newest ping that has an answer was sent
	wg.Go(func() {
		defer close(ended)
		var b [pingLen]byte
		for {
			if _, err := io.ReadFull(c, b[:]); err != nil {
				return
			}
			sent := time.Duration(binary.BigEndian.Uint64(b[:]) &^ gotEcho)
			echoed.Store(int64(sent))
			w.heard(via, sent)
		}
	})
	var b [pingLen]byte
	var sent, owed time.Duration // the last ping, and since when an answer is due
	for {
		now, last := w.clock(), time.Duration(echoed.Load())
		answered = last != 0
		word := uint64(now)
		if last == sent {
			owed, word = now, word|gotEcho
		}
		if now-max(last, owed) > 2*quiet {
			return answered
		}
		w.mu.Lock()
		covered := via == "" && w.choice.covered(now)
		w.mu.Unlock()
		if !covered || now-sent >= pingAtLeast {
			sent = now
			binary.BigEndian.PutUint64(b[:], word)
			_ = c.SetWriteDeadline(time.Now().Add(quiet))
			_, err := c.Write(b[:])
			if err != nil {
				return answered
			}
			_ = c.SetWriteDeadline(time.Time{}) // it would wake the process
		}
		tick, resumed := w.next(every, 0)
		select {
		case <-tick:
		case <-resumed:
		case <-ended:
			return answered
		case <-ctx.Done():
			return answered
		}
	}
}

// routeBy is called with mu held.
func (w *way) routeBy(via string) *route {
	if via == "" {
		return &w.choice.direct
	}
	return w.choice.round[via]
}

// heard takes an answer; what was never asked is none.
func (w *way) heard(via string, sent time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := w.clock(); sent >= 0 && sent <= now {
		w.routeBy(via).heard(sent)
		w.m.answered(now - sent)
	}
}

// answered takes note of how long a node took to answer.
func (m *Mesh) answered(took time.Duration) {
	m.slowMu.Lock()
	defer m.slowMu.Unlock()
	m.slow.answered(time.Since(m.began), took)
}

// allowance is how much longer than usual silence may last.
func (m *Mesh) allowance() time.Duration {
	m.slowMu.Lock()
	defer m.slowMu.Unlock()
	return m.slow.allows(time.Since(m.began))
}

// serveEchoes answers pings.
func (m *Mesh) serveEchoes(l net.Listener) {
	defer m.wg.Done()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		m.wg.Add(1)
		go func() {
			defer m.wg.Done()
			defer c.Close()
			// Of two members that ping each other, the one with the later name leaves off.
			w := m.directWay(c)
			listens := w != nil && w.node < m.cfg.NodeName
			var echoed time.Duration
			var b [pingLen]byte
			for {
				_ = c.SetDeadline(time.Now().Add(m.cfg.HandshakeTimeout))
				if _, err := io.ReadFull(c, b[:]); err != nil {
					return
				}
				if listens {
					if binary.BigEndian.Uint64(b[:])&gotEcho != 0 {
						w.delivered(echoed)
					}
					echoed = w.clock()
				}
				if _, err := c.Write(b[:]); err != nil {
					return
				}
			}
		}()
	}
}

// cut closes the direct connections with a node: what is on its way over them
// would not arrive.
func (m *Mesh) cut(node string) {
	for _, c := range m.with(func(c *tracked) bool { return c.hop == node }) {
		_ = c.Close()
	}
}

func (m *Mesh) with(ok func(*tracked) bool) (out []*tracked) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for c := range m.conns {
		if ok(c) {
			out = append(out, c)
		}
	}
	return out
}

// from is the member that connects from an address, "" if that is not certain.
func (m *Mesh) from(a netip.Addr) (node string) { return m.roster.Load().sources[a] }
