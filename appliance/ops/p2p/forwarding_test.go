package p2p

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/ha/chord/overlay"
)

// startApart runs a directory's PN again, which then cannot dial another.
func startApart(t *testing.T, n, other *node) {
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	pn := Node{Dir: n.Dir, Machine: n.Machine, Log: slog.New(slog.DiscardHandler), Ready: func(Settings) { close(ready) }}
	pn.Links = func(cfg *overlay.Config) {
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == string(other.Peer()) {
				return nil, net.ErrClosed
			}
			return dial(ctx, network, address)
		}
	}
	go func() { ended <- pn.Run(ctx) }()
	t.Cleanup(func() { cancel(); must(t, <-ended) })
	<-ready
}

//test:long
func TestWhenAnOrdinaryNodeForwards(t *testing.T) {
	for name, c := range map[string]struct {
		allowed, upgraded bool
		forwards          bool
	}{
		"a new one does not":                    {},
		"one that is allowed does":              {allowed: true, forwards: true},
		"one whose settings do not say goes on": {upgraded: true, forwards: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				ring := newRing(t, 2)
				s := settingsOf(t, ring[0].newToken(t))
				s.Ordinary, s.Forward = true, &c.allowed
				ship := start(t, newDir(t), s)
				if c.upgraded {
					ship.stop()
					ship.Forward = nil
					must(t, Node{Dir: ship.Dir}.save(ship.Settings))
					ship = start(t, ship.Dir, nil)
				}
				ring[0].stop()
				ring[1].stop()
				startApart(t, ring[0], ring[1])
				startApart(t, ring[1], ring[0])
				time.Sleep(2 * time.Minute)
				st, err := adminOf(t, ship).Status(t.Context())
				must(t, err)
				forwards := slices.ContainsFunc(st.Ring.Cuts, func(cut api.RingCut) bool { return cut.Via == string(ship.Peer()) })
				if forwards != c.forwards {
					t.Errorf("the cuts are %v", st.Ring.Cuts)
				}
			})
		})
	}
}
