package overlay

import (
	"crypto/tls"
	"errors"
	"testing"
	"time"
)

// answerAsOldPeer has a host answer each hello with that of version 0.2.0, until stop is called.
func (w *network) answerAsOldPeer(h *host) (stop func()) {
	cfg := w.config(h, "")
	go func() {
		for {
			raw, err := cfg.Listener.Accept()
			if err != nil {
				return
			}
			conn := tls.Server(raw, (&Overlay{cfg: cfg}).tlsConfig())
			if readFrame(conn, new(hello)) == nil {
				_ = writeFrame(conn, hello{Self: h.name, Joined: true, Instance: 1})
			}
			_ = raw.Close()
		}
	}()
	return func() { _ = cfg.Listener.Close() }
}

func TestAnOldPeerGetsNoLink(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		h, old := w.ring(1)[0], w.hosts[1]
		for range 3 {
			raw, err := w.dial(t.Context(), old, h)
			must(t, err)
			conn := tls.Client(raw, (&Overlay{cfg: w.config(old, "")}).tlsConfig())
			must(t, writeFrame(conn, hello{Self: old.name, Joined: true, Instance: 1}))
			if readFrame(conn, new(hello)) == nil {
				t.Error("its hello is answered")
			}
			must(t, raw.Close())
		}
		if h.log.count("to 0.3.0 first") != 1 || h.log.count(string(old.name)) != 1 {
			t.Errorf("the log is\n%s", &h.log.b)
		}
	})
}

func TestANewPeerDoesNotJoinAnOldRing(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		old, h := w.hosts[0], w.hosts[1]
		defer w.answerAsOldPeer(old)()
		for _, edit := range []func(*Config){func(*Config) {}, ordinary, func(cfg *Config) { cfg.NewRing = true }} {
			cfg := w.config(h, string(old.name))
			edit(&cfg)
			var err error
			h.Overlay, err = Start(t.Context(), cfg)
			if !errors.Is(err, errOldPeer) {
				t.Fatalf("got %v, want %v", err, errOldPeer)
			}
		}
	})
}

func TestAnOldPeerIsDownUntilItIsUpgraded(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		old, h := ring[0], ring[1]
		h.Close()
		old.Close()
		stop := w.answerAsOldPeer(old)
		w.start(h, "")
		w.put(h, "a")
		time.Sleep(10 * time.Second)
		if !h.IsDown(old.name) || h.log.count("is refused") != 1 {
			t.Errorf("%v are down, and the log is\n%s", h.Status().Down, &h.log.b)
		}
		stop()
		w.start(old, "")
		time.Sleep(10 * time.Second)
		w.has(old, "a")
	})
}
