package overlay

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/ha/chord"
)

// cut drops the packets between each two of some hosts, until heal is called.
func cut(hosts ...*host) (heal func()) {
	each := func(f func(a, b *host)) {
		for _, a := range hosts {
			for _, b := range hosts {
				f(a, b)
			}
		}
	}
	each(func(a, b *host) { a.deaf.Store(b, true) })
	return func() { each(func(a, b *host) { a.deaf.Delete(b) }) }
}

// traffic numbers the payloads between hosts, and notes what comes of them.
type traffic struct {
	w *network

	mu             sync.Mutex
	sent, received map[[2]chord.Peer]uint32
	disorder       int                         // payloads that did not follow the one before
	downs          map[[2]chord.Peer]time.Time // the first report of each
}

func newTraffic(w *network) *traffic {
	return &traffic{w: w, sent: map[[2]chord.Peer]uint32{}, received: map[[2]chord.Peer]uint32{}, downs: map[[2]chord.Peer]time.Time{}}
}

func (f *traffic) watch(cfg *Config) {
	self := cfg.Self
	cfg.Receive = func(from chord.Peer, payload []byte) {
		f.mu.Lock()
		defer f.mu.Unlock()
		pair, n := [2]chord.Peer{from, self}, binary.BigEndian.Uint32(payload)
		if n != f.received[pair]+1 {
			f.disorder++
		}
		f.received[pair] = n
	}
	cfg.Down = func(p chord.Peer) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if pair := [2]chord.Peer{self, p}; f.downs[pair].IsZero() {
			f.downs[pair] = time.Now()
		}
	}
}

// ring starts the first hosts, and returns when their links are open.
func (f *traffic) ring(peers int) []*host {
	f.w.start(f.w.hosts[0], "", f.watch)
	for _, h := range f.w.hosts[1:peers] {
		f.w.start(h, string(f.w.hosts[0].name), f.watch)
	}
	time.Sleep(4 * time.Second)
	return f.w.hosts[:peers]
}

func (f *traffic) send(from, to *host, size int) {
	pair := [2]chord.Peer{from.name, to.name}
	f.mu.Lock()
	f.sent[pair]++
	n := f.sent[pair]
	f.mu.Unlock()
	from.Send(to.name, append(binary.BigEndian.AppendUint32(nil, n), make([]byte, size)...))
}

// run has each host send to each other five times a second.
func (f *traffic) run(d time.Duration, hosts ...*host) {
	for range d / (200 * time.Millisecond) {
		for _, from := range hosts {
			for _, to := range hosts {
				if from != to {
					f.send(from, to, 0)
				}
			}
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// intact checks, after a wait, that each payload has come once and in order, and that no peer was down.
func (f *traffic) intact(wait time.Duration) {
	f.w.t.Helper()
	time.Sleep(wait)
	f.mu.Lock()
	defer f.mu.Unlock()
	if fmt.Sprint(f.received) != fmt.Sprint(f.sent) || f.disorder+len(f.downs) > 0 {
		f.w.t.Fatalf("received %v\nof %v\n%d out of order; down: %v", f.received, f.sent, f.disorder, f.downs)
	}
}

// downAfter returns how long after a time one host first took another for down.
func (f *traffic) downAfter(since time.Time, at, of *host) time.Duration {
	f.w.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	when := f.downs[[2]chord.Peer{at.name, of.name}]
	if when.Before(since) {
		f.w.t.Fatalf("%s took %s for down at %v", at.name, of.name, when)
	}
	return when.Sub(since)
}

// routed checks by way of whom each of some hosts reaches the others; nil: directly.
func (w *network) routed(via *host, hosts ...*host) {
	w.t.Helper()
	for _, from := range hosts {
		for _, to := range hosts {
			if r, linked := from.Route(to.name); from != to && (!linked || w.host(r.Via) != via) {
				w.t.Fatalf("%s reaches %s by way of %q (linked: %v); it logs\n%s", from.name, to.name, r.Via, linked, &from.log.b)
			}
		}
	}
}

func TestNodesThatOnlyConnectOutwardsAreReachedByAllAndByEachOther(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring, one, other := f.ring(2), w.hosts[2], w.hosts[3]
		one.nat, other.nat = true, true
		for _, h := range []*host{one, other} {
			w.start(h, string(ring[0].name), ordinary, f.watch)
			w.put(h, "a")
		}
		f.run(time.Second, w.hosts[:4]...)
		f.send(one, other, 1<<20)
		f.intact(time.Second)
		w.routed(nil, ring[0], ring[1], one)

		time.Sleep(2 * settleTime) // the spare links are closed
		r, _ := one.Route(other.name)
		first := w.host(r.Via)
		w.routed(first, one, other)
		f.run(time.Second, one, other)
		first.Close()
		f.run(2*time.Second, one, other)
		time.Sleep(time.Second)
		f.mu.Lock()
		for _, h := range w.hosts[:4] {
			delete(f.downs, [2]chord.Peer{h.name, first.name})
		}
		f.mu.Unlock()
		f.intact(0)
		w.has(other, "a")
	})
}

// Bad input (P2P ring): a super node that cannot be dialled is refused with that cause, also as a promotion.
func TestASuperNodeMustTakeConnections(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		super, h := w.ring(1)[0], w.hosts[1]
		h.nat = true
		cfg := w.config(h, string(super.name))
		cfg.NewRing = true
		if _, err := Start(t.Context(), cfg); !errors.Is(err, ErrNoWayBack) || !strings.Contains(err.Error(), "cannot connect back to 10.0.1.1:7500") {
			t.Errorf("got %v", err)
		}
		w.start(h, string(super.name), ordinary)
		if err := h.Promote(t.Context()); !errors.Is(err, ErrNoWayBack) || !h.Status().Ordinary {
			t.Errorf("got %v", err)
		}
		if s := super.Status(); len(s.Peers)+len(s.Down) > 0 {
			t.Errorf("the ring has %v, and waits for %v", s.Peers, s.Down)
		}
	})
}

// A host cannot dial itself here, as behind a NAT without hairpinning.
func TestPeersBehindOneNATWithoutHairpinning(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		outside, one, other := w.ring(1)[0], w.hosts[1], w.hosts[2]
		cut(one, other)
		began := time.Now()
		if w.start(one, string(one.name+" "+outside.name)); time.Since(began) >= connectTimeout {
			t.Errorf("the join took %v", time.Since(began))
		}
		w.start(other, string(outside.name))
		w.put(one, "a")
		w.has(other, "a")
		w.routed(outside, one, other)
	})
}

func TestARefusalToAttachIsNamed(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		super := w.ring(1)[0]
		cfg := w.config(w.hosts[1], string(super.name))
		cfg.Ordinary = true
		stop := make(chan struct{})
		defer close(stop)
		go func() {
			for {
				super.step(func(now time.Time) {
					for i := range chord.MaxAttached {
						super.node.Step(now, chord.Message{Type: chord.MsgAttach, From: chord.Peer(fmt.Sprint("10.9.9.9:", i)), Ordinary: true})
					}
					super.node.Flush()
				})
				select {
				case <-stop:
					return
				case <-time.After(5 * time.Second):
				}
			}
		}()
		if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "accepts no ordinary nodes") {
			t.Errorf("got %v", err)
		}
	})
}

// Bad input (P2P ring): the second node with one private address is refused, and the first goes on.
func TestTwoNodesWithOneAddress(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		first, second := w.hosts[2], w.hosts[3]
		first.nat, second.nat, second.name = true, true, first.name
		ring := f.ring(2)
		w.start(first, string(ring[0].name), ordinary, f.watch)
		time.Sleep(time.Second)
		cfg := w.config(second, string(ring[1].name))
		cfg.Ordinary = true
		if _, err := Start(t.Context(), cfg); !errors.Is(err, ErrAddressInUse) || ring[1].log.count("another address or ring port") != 1 {
			t.Errorf("got %v, and the ring logs\n%s", err, &ring[1].log.b)
		}
		f.run(time.Second, ring[0], ring[1], first)
		f.intact(time.Second)

		first.side.Store(1) // which looks like a restart after a power cut
		w.start(second, string(ring[1].name), ordinary)
		w.put(second, "a")
		time.Sleep(2 * time.Second)
		first.side.Store(0)
		time.Sleep(10 * time.Second)
		if w.has(second, "a"); first.Status().Super != "" || first.log.count("another address or ring port") == 0 {
			t.Errorf("the first is attached to %q, and logs\n%s", first.Status().Super, &first.log.b)
		}
	})
}

func TestAHubForwardsBetweenItsSpokesAndNothingIsLost(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring := f.ring(4)
		hub, spokes := ring[0], ring[1:]
		w.put(hub, "a")
		f.run(time.Second, ring...)
		heal := cut(w.hosts[1:5]...)
		f.run(2*time.Second, ring...)
		w.routed(hub, spokes...)
		late := w.hosts[4]
		w.start(late, string(spokes[0].name+" "+hub.name), f.watch)
		w.put(late, "b")
		w.has(spokes[1], "a b")

		heal()
		f.run(5*time.Second, w.hosts[:5]...)
		w.routed(hub, spokes...)
		f.run(15*time.Second, w.hosts[:5]...)
		w.routed(nil, w.hosts[:5]...)
		f.intact(time.Second)
		if log := &spokes[0].log; log.count("another forwards") != 3 || log.count("directly again") != 3 {
			t.Errorf("the log is\n%s", &log.b)
		}
	})
}

func TestADeadPeerIsFoundInASecondThoughOthersCouldForward(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring := f.ring(4)
		ring[3].side.Store(1)
		unplugged := time.Now()
		time.Sleep(2 * time.Second)
		for _, h := range ring[:3] {
			if there, back := f.downAfter(unplugged, h, ring[3]), f.downAfter(unplugged, ring[3], h); max(there, back) > heartbeatTimeout+2*w.latency {
				t.Errorf("%s found the peer down after %v, and the peer found it after %v", h.name, there, back)
			}
		}
	})
}

// Bad input (P2P ring): without a third peer, a link that works one way only is down at both ends.
func TestALinkThatWorksOneWayIsDownAtBothEnds(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring := f.ring(2)
		ring[0].deaf.Store(ring[1], true)
		since := time.Now()
		time.Sleep(5 * time.Second)
		if took := max(f.downAfter(since, ring[0], ring[1]), f.downAfter(since, ring[1], ring[0])); took > heartbeatTimeout+2*w.latency {
			t.Errorf("both were down after %v", took)
		}
		w.put(ring[0], "a")
		w.put(ring[1], "b")
		ring[0].deaf.Clear()
		time.Sleep(10 * time.Second)
		w.has(ring[0], "a b")
	})
}

func TestAPayloadFindsItsLinkOpen(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		super, one, other := f.ring(1)[0], w.hosts[1], w.hosts[2]
		w.start(one, string(super.name), ordinary, f.watch)
		w.start(other, string(super.name), ordinary, f.watch)
		time.Sleep(idleTimeout + time.Minute)
		f.send(one, other, 0)
		f.intact(w.latency + time.Millisecond)
	})
}

func TestInALargeRingAnIdleLinkClosesWithoutAnOutage(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		super, one, other := f.ring(1)[0], w.hosts[1], w.hosts[2]
		w.start(one, string(super.name), ordinary, f.watch)
		w.start(other, string(super.name), ordinary, f.watch)
		var many reach
		for i := range maxWarm {
			many.Add = append(many.Add, chord.Peer(fmt.Sprint("10.9.9.9:", i)))
		}
		super.step(func(now time.Time) {
			for _, s := range super.sessions {
				s.enqueue(now, &frame{Reach: &many})
			}
		})
		f.run(time.Second, one, other)
		time.Sleep(idleTimeout + 5*time.Second)
		if one.Direct(other.name) || other.Direct(one.name) {
			t.Error("the idle link is open")
		}
		f.run(time.Second, one, other)
		f.intact(time.Second)
	})
}

// revoking is the trust of a peer that can refuse one other.
type revoking struct {
	fixedTrust
	refused atomic.Value
}

func (r *revoking) Verify(p chord.Peer, chain []*x509.Certificate) error {
	if r.refused.Load() == p {
		return errors.New("it is revoked")
	}
	return r.fixedTrust.Verify(p, chain)
}

func TestAForwarderDoesNotLetARevokedPeerIn(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring, h, trust := f.ring(2), w.hosts[2], new(revoking)
		cut(ring[1], h)
		w.start(h, string(ring[0].name), ordinary, f.watch, func(cfg *Config) {
			trust.certificate, trust.roots, cfg.Trust = cfg.Certificate, cfg.Roots, trust
		})
		f.run(time.Second, ring[1], h)
		f.intact(time.Second)
		trust.refused.Store(ring[1].name)
		h.Recheck()
		f.run(5*time.Second, ring[1], h)
		f.mu.Lock()
		defer f.mu.Unlock()
		if got := f.received[[2]chord.Peer{ring[1].name, h.name}]; got != 5 || len(f.downs) != 2 {
			t.Errorf("%d payloads have come, 5 before the revocation; down: %v", got, f.downs)
		}
	})
}

// FuzzSession has a peer with two sessions take any frames on the link of one.
func FuzzSession(f *testing.F) {
	const other = "10.0.0.3:7500"
	var b bytes.Buffer
	for i, g := range []*frame{
		{Reach: &reach{Add: []chord.Peer{other}}}, {Segment: &segment{Peer: other, ID: 1, Open: true}}, {Segment: &segment{Peer: other, ID: 1, Data: []byte("x")}},
		{Segment: &segment{Peer: other, ID: 2, Forwarded: true, Open: true}}, {Segment: &segment{Peer: other, ID: 2, Forwarded: true, Data: []byte("hello")}},
		{Reach: &reach{Drop: other}}, {Idle: true}, {Beat: &heartbeat{Received: 9, Sent: 1, Echo: -1}},
	} {
		g.N = uint64(i + 1)
		_ = writeFrame(&b, g)
	}
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, frames []byte) {
		inNetwork(t, func(t *testing.T, w *network) {
			traffic := newTraffic(w)
			h, bystander, from := traffic.ring(1)[0], w.hosts[1], w.hosts[2]
			w.start(bystander, string(h.name), ordinary, traffic.watch)
			sender := &Overlay{cfg: w.config(from, ""), ctx: canceled(), links: newLinks()}
			c, err := sender.dial(t.Context(), string(h.name), hello{Session: 1, To: h.name})
			must(t, err)
			_, _ = c.Write(bytes.ReplaceAll(frames, []byte(other), []byte(bystander.name))) // it may be closed for them
			time.Sleep(2 * time.Second)
			c.close()
			w.routed(nil, h, bystander)
		})
	})
}

func canceled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
