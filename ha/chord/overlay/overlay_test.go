package overlay

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/ha"
	"bellwether/ha/chord"
)

func inNetwork(t *testing.T, test func(t *testing.T, w *network)) {
	synctest.Test(t, func(t *testing.T) { test(t, newNetwork(t)) })
}

func TestAPartitionHeals(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(5)
		ring[0].side.Store(1)
		ring[1].side.Store(1)
		time.Sleep(10 * time.Second)
		w.put(ring[0], "a")
		w.put(ring[4], "b")
		ring[0].side.Store(0)
		ring[1].side.Store(0)
		time.Sleep(10 * time.Second)
		for _, h := range ring {
			w.has(h, "a b")
		}
		if got := ring[0].log.count("is up"); got != 3 {
			t.Errorf("%d lines say that a peer is up", got)
		}
	})
}

//test:long
func TestRestarts(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(5)
		w.put(ring[0], "a")
		time.Sleep(5 * time.Second)
		for i, h := range ring { // the founder, too, finds the others in its journal
			h.Close()
			w.has(ring[(i+1)%5], "a")
			w.start(h, "")
			w.has(h, "a")
		}

		w.put(ring[0], "b")
		for _, h := range ring {
			h.Close()
		}
		var wg sync.WaitGroup
		for _, h := range ring {
			wg.Go(func() { w.start(h, string(ring[0].name)) })
		}
		wg.Wait()
		time.Sleep(10 * time.Second)
		w.has(ring[3], "a b")
	})
}

func TestPeersLeaveWithoutAnOutage(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(5)
		w.put(ring[0], "a")
		for _, h := range ring[:4] {
			must(t, h.Leave(t.Context()))
			left := time.Now()
			if w.has(ring[4], "a"); time.Since(left) > 2*chord.TickInterval {
				t.Errorf("all keys were read after %v", time.Since(left))
			}
		}
		if s := ring[4].Status(); s.Owned != keys || len(s.Peers)+len(s.Down)+ring[4].log.count("is down") > 0 {
			t.Errorf("the last peer has %d keys, knows %v, and takes %v for down", s.Owned, s.Peers, s.Down)
		}
	})
}

// Bad input (P2P ring): a malformed bootstrap value is logged and ignored; if no peer answers, the
// join fails and founds no new ring.
func TestBootstrap(t *testing.T) {
	for _, c := range []struct {
		name, setting string
		newRing       bool
		peers         int // -1: an error
		ignored       int
	}{
		{"an empty setting founds a ring", " ", false, 0, 0},
		{"values are tried in turn", "10.0.5.1:7500 nobody.test:7500 10.0.1.1:7500 10.0.0.1:7500", false, 1, 0},
		{"malformed values are ignored", "10.0.0.1 :7500 10.0.0.1:0 10.0.0.1:70000 ::1:7500\t10.0.0.1:7500", false, 1, 5},
		{"no answer is an error", "10.0.5.1:7500", false, -1, 0},
		{"only malformed values are no empty setting", "10.0.0.1", false, -1, 1},
		{"a new ring can be asked for", "10.0.5.1:7500", true, 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				w.ring(1)
				h := w.hosts[1]
				cfg := w.config(h, c.setting)
				cfg.NewRing = c.newRing
				var err error
				if h.Overlay, err = Start(t.Context(), cfg); c.peers < 0 {
					if !errors.Is(err, ErrNoRing) || !strings.Contains(err.Error(), c.setting) {
						t.Errorf("got %v, want ErrNoRing with the address", err)
					}
				} else if must(t, err); len(h.Status().Peers) != c.peers {
					t.Errorf("the peer knows %v", h.Status().Peers)
				}
				if got := h.log.count("is ignored"); got != c.ignored {
					t.Errorf("%d values are logged as ignored", got)
				}
			})
		})
	}
}

func TestANewRingMergesWithItsBootstrapPeerByAnyName(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		seed, h := w.hosts[0], w.hosts[1]
		cfg := w.config(h, "seed.test:7500")
		cfg.NewRing, cfg.Dial = true, func(ctx context.Context, _, _ string) (net.Conn, error) { return w.dial(ctx, h, seed) }
		var err error
		h.Overlay, err = Start(t.Context(), cfg)
		must(t, err)
		w.put(h, "a")
		w.start(seed, "")
		time.Sleep(10 * time.Second)
		if w.has(seed, "a"); len(h.Status().Down) > 0 {
			t.Errorf("%v count as down", h.Status().Down)
		}
	})
}

func TestAPeerLeavesWhileItIsWrittenTo(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		w.latency = 100 * time.Millisecond
		ring := w.ring(3)
		left := make(chan error)
		go func() { left <- ring[0].Leave(t.Context()) }()
		for i := range 3000 {
			select {
			case err := <-left:
				must(t, err)
				return
			case <-time.After(10 * time.Millisecond):
				ring[0].Put(key(i), []chord.Record{{Value: []byte("1")}}, func(err error) {
					if err != nil && !errors.Is(err, chord.ErrNotOwner) && !errors.Is(err, net.ErrClosed) {
						t.Error(err)
					}
				})
			}
		}
		t.Error("the peer has not left after 30 s")
		ring[0].Close()
		t.Log(<-left)
	})
}

// Bad input (P2P ring): a foreign certificate, or an address that the certificate does not name, is
// refused and logged once.
func TestStrangersAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		edit  func(w *network, cfg *Config)
		cause string // in the log of the ring
	}{
		"a foreign certificate": {func(w *network, cfg *Config) { cfg.Certificate = newAuthority(w.t).issue(w.t, cfg.Self) }, "does not belong to this ring"},
		"another's address":     {func(w *network, cfg *Config) { cfg.Self = w.hosts[2].name }, "its certificate does not name"},
		"a foreign ring":        {func(w *network, cfg *Config) { cfg.Roots = newAuthority(w.t).roots }, "bad certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				founder := w.ring(1)[0]
				cfg := w.config(w.hosts[1], string(founder.name))
				c.edit(w, &cfg)
				_, err := Start(t.Context(), cfg)
				time.Sleep(time.Second)
				if !errors.Is(err, ErrNoRing) || founder.log.count(c.cause) != 1 || len(founder.Status().Peers) > 0 {
					t.Errorf("got %v, and the ring logs\n%s", err, &founder.log.b)
				}
			})
		})
	}
}

func TestIdleConnectionsAndNonsenseDoNotKeepAPeerOut(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		for range maxHandshakes + 10 {
			conn, err := w.dial(t.Context(), w.hosts[7], ring[0])
			must(t, err)
			defer func() { _ = conn.Close() }()
		}
		w.start(w.hosts[2], string(ring[0].name))
		time.Sleep(handshakeTimeout) // the idle connections use up what may be logged
		for _, frame := range []string{"\xff\xff\xff\xff", "\x00\x00\x00\x02no"} {
			time.Sleep(10 * time.Second)
			conn := w.link(ring[1], ring[0], 0)
			_, err := io.WriteString(conn, frame)
			must(t, err)
			_, _ = io.Copy(io.Discard, conn) // until it is closed
			_ = conn.NetConn().Close()
		}
		time.Sleep(5 * time.Second)
		if got := ring[0].log.count("malformed frame"); got != 2 {
			t.Errorf("%d frames are logged as malformed", got)
		}
		w.put(ring[1], "a")
		w.has(w.hosts[2], "a")
	})
}

// Bad input (P2P ring): a full disk is logged once, and no write that needs it is acknowledged.
func TestAFullDiskAcknowledgesNothing(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(3)
		w.put(ring[0], "a")
		ring[1].disk.full.Store(true)
		must(t, w.each(ring[0], func(o *Overlay, key string) error {
			if err := put(o, key, "b"); !errors.Is(err, errFull) && !errors.Is(err, chord.ErrTimeout) {
				return errors.Join(err, errors.New("a Put did not fail for the disk"))
			}
			return nil
		}))
		ring[1].disk.full.Store(false)
		w.put(ring[0], "c")
		if got := ring[1].log.count("cannot be stored"); got != 1 {
			t.Errorf("%d lines are about the disk", got)
		}
		for _, h := range ring {
			h.Close()
		}
		w.start(ring[1], "")
		w.has(ring[1], "a b c")
	})
}

func TestOverTCPWithJournalsOnDisk(t *testing.T) {
	ca, peers, first := newAuthority(t), map[chord.Peer]*Overlay{}, chord.Peer("")
	var all []*Overlay
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		self := chord.Peer(l.Addr().String())
		store, err := ha.OpenJournal(t.TempDir(), ha.Options{Identity: string(self)})
		must(t, err)
		t.Cleanup(func() { must(t, store.Close()) })
		o, err := Start(t.Context(), Config{
			Self: self, Listener: l, Certificate: ca.issue(t, self), Roots: ca.roots, Bootstrap: string(first), Store: store, Log: slog.New(slog.DiscardHandler),
		})
		must(t, err)
		t.Cleanup(o.Close)
		if peers[self], all = o, append(all, o); first == "" {
			first = self
			for i := range keys {
				must(t, put(o, key(i), "a"))
			}
		}
	}
	must(t, all[0].Leave(t.Context()))
	must(t, all[1].Leave(t.Context()))
	for i := range keys {
		must(t, atOwner(all[2], func(p chord.Peer) *Overlay { return peers[p] }, key(i), func(o *Overlay) error { return has(o, key(i), "a") }))
	}
}

// FuzzFrames has a peer of a ring of two take any frames of the other.
func FuzzFrames(f *testing.F) {
	const self, other = "10.0.0.1:7500", "10.0.0.2:7500"
	own, theirs := chord.NewVNode(self, 1), chord.NewVNode(other, 1)
	for kind := range chord.MsgFetched + 1 {
		var b bytes.Buffer
		for _, kind := range []chord.Type{chord.MsgNotify, kind, chord.MsgState} {
			_ = writeFrame(&b, chord.Message{
				Type: kind, Src: theirs, Dst: own, Seq: 1, Key: theirs.ID, Node: theirs, List: []chord.VNode{own, theirs}, Origin: other,
				Records: []chord.Record{{Key: "k", Value: []byte("v"), Version: 1}}, Offers: []chord.Offer{{Key: "k", Version: 2}}, Peers: []chord.Peer{other},
			})
		}
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, frames []byte) {
		now, r := time.Unix(1e9, 0), bytes.NewReader(frames)
		n := chord.New(chord.Config{Self: self, VirtualNodes: 3})
		n.Found()
		for m := (chord.Message{From: other}); readFrame(r, &m) == nil; m = (chord.Message{From: other}) {
			n.Step(now, m)
			n.Tick(now)
			n.Flush()
		}
		for range 20 * chord.RoundTicks { // every other peer is down
			n.Tick(now)
			for _, m := range n.Flush().Messages {
				n.Down(m.To)
			}
		}
		if _, err := n.Get(now, "k"); err != nil {
			t.Errorf("alone again, the peer does not serve: %v", err)
		}
	})
}
