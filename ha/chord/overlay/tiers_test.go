package overlay

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/ha/chord"
)

func ordinary(cfg *Config) { cfg.Ordinary = true }

func TestAnOrdinaryNodeOutlivesItsSuperNodes(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring, h := w.ring(4), w.hosts[4]
		w.start(h, string(ring[0].name), ordinary)
		w.put(h, "a")
		time.Sleep(5 * time.Second)
		s := h.Status()
		if _, err := h.Get(key(0)); !errors.Is(err, chord.ErrNotOwner) || !s.Ordinary || len(s.Peers) != 4 || s.Owned+s.Replicated+len(s.VNodes) > 0 {
			t.Fatalf("got %v and %+v", err, s)
		}
		first := w.host(s.Super)
		if s := first.Status(); !slices.Equal(s.Attached, []chord.Peer{h.name}) || slices.Contains(s.Peers, h.name) {
			t.Errorf("the super node has %v attached, and the peers %v", s.Attached, s.Peers)
		}

		first.side.Store(1)
		unplugged := time.Now()
		if w.has(h, "a"); time.Since(unplugged) > 1500*time.Millisecond {
			t.Errorf("all keys were read after %v", time.Since(unplugged))
		}
		must(t, w.host(h.Status().Super).Leave(t.Context()))
		left := time.Now()
		if w.has(h, "a"); time.Since(left) > 2*chord.TickInterval {
			t.Errorf("all keys were read after %v", time.Since(left))
		}

		time.Sleep(5 * time.Second)
		h.Close()
		w.start(h, string(first.name), ordinary) // it finds the others in its journal
		w.has(h, "a")
	})
}

func TestAnOrdinaryNodeWaitsForASuperNode(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		super, h := w.ring(1)[0], w.hosts[1]
		for bootstrap, want := range map[string]string{"": "cannot found a ring", "10.0.5.1:7500": ErrNoRing.Error()} {
			cfg := w.config(h, bootstrap)
			cfg.Ordinary, cfg.NewRing = true, true
			if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		w.start(h, string(super.name), ordinary)
		w.put(h, "a")
		super.Close()
		h.Close()
		w.start(h, "", ordinary)
		time.Sleep(20 * time.Minute)
		for _, err := range []error{atOwner(h.Overlay, nil, key(0), nil), h.Promote(t.Context())} {
			if !errors.Is(err, chord.ErrNoSuper) {
				t.Errorf("got %v, want ErrNoSuper", err)
			}
		}
		w.start(super, "")
		w.has(h, "a")
	})
}

func TestOrdinaryNodesThatGoAreNoMembersThatAreDown(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring, others := w.ring(2), w.hosts[2:6]
		for i, h := range others {
			w.start(h, string(w.hosts[i+1].name), ordinary) // also by way of an ordinary node
			w.put(h, "a")
		}
		must(t, others[0].Leave(t.Context()))
		for _, h := range others[1:] {
			h.side.Store(1)
		}
		const stranger = "10.9.9.9:7500"
		ring[0].Send(stranger, []byte("INVITE"))
		time.Sleep(5 * time.Second)
		for _, h := range ring {
			if s := h.Status(); len(s.Down)+len(s.Attached)+h.log.count("is down") > 0 || !h.Complete() || !h.IsDown(others[1].name) {
				t.Errorf("%v are down and %v attached; the log is\n%s", s.Down, s.Attached, &h.log.b)
			}
		}
		others[1].side.Store(0)
		time.Sleep(10 * time.Second)
		if ring[0].IsDown(others[1].name) || ring[1].IsDown(others[1].name) || !ring[0].IsDown(stranger) {
			t.Error("IsDown does not follow the ordinary nodes")
		}
	})
}

func TestPromotionKeepsTheLinksAndOutlastsARestart(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring, h := w.ring(2), w.hosts[2]
		var received, downs atomic.Int32
		w.start(h, string(ring[0].name), ordinary, func(cfg *Config) {
			cfg.Receive, cfg.Down = func(chord.Peer, []byte) { received.Add(1) }, func(chord.Peer) { downs.Add(1) }
		})
		w.put(h, "a")
		h.disk.full.Store(true)
		if err := h.Promote(t.Context()); !errors.Is(err, errFull) || !h.Status().Ordinary {
			t.Fatalf("with a full disk: got %v", err)
		}
		h.disk.full.Store(false)
		promoted, sent := make(chan error, 1), int32(0)
		go func() { promoted <- h.Promote(t.Context()) }()
		for ; len(promoted) == 0; sent++ {
			ring[1].Send(h.name, []byte("INVITE"))
			w.has(h, "a")
			time.Sleep(20 * time.Millisecond)
		}
		must(t, errors.Join(<-promoted, h.Promote(t.Context())))
		if s := h.Status(); s.Ordinary || s.Super != "" || s.Owned == 0 || received.Load() != sent || downs.Load() > 0 {
			t.Errorf("it owns %d keys, got %d of %d payloads, and lost %d links", s.Owned, received.Load(), sent, downs.Load())
		}
		h.Close()
		w.start(h, "", ordinary)
		time.Sleep(time.Second) // it becomes a replica
		ring[0].Close()
		ring[1].Close()
		w.has(h, "a")
	})
}

func TestOnlyUsersCountTowardsAPromotion(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		super, h := w.hosts[0], w.hosts[1]
		w.start(super, "", func(cfg *Config) {
			cfg.PromoteAbove, cfg.IsUser = keys-1, func(_, name string) bool { return name == "password" }
		})
		w.start(h, string(super.name), ordinary)
		w.put(h, "password")
		must(t, put(super.Overlay, "audio", "0"))
		must(t, store(super.Overlay, key(0), chord.Record{Name: "password"}))
		time.Sleep(2 * time.Minute)
		if got := super.Status().Owned; got != keys-1 || !h.Status().Ordinary {
			t.Fatalf("%d users count, and the log is\n%s", got, &h.log.b)
		}
		w.put(h, "password")
		time.Sleep(10 * time.Second)
		if h.Status().Owned == 0 || h.log.count(`too many users" peer=10.0.0.1:7500 users=40 limit=39`) != 1 {
			t.Errorf("the log is\n%s", &h.log.b)
		}
	})
}
