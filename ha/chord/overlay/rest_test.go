package overlay

import (
	"sync/atomic"
	"testing"
	"time"

	"bellwether/ha/chord"
)

// restingRing returns four super nodes and an ordinary one, two minutes after the last change.
func (f *traffic) restingRing() []*host {
	ring := f.ring(4)
	f.w.start(f.w.hosts[4], string(ring[0].name), ordinary, f.watch)
	f.w.put(ring[0], "a")
	time.Sleep(2*time.Minute + 10*time.Second)
	return f.w.hosts[:5]
}

func TestARingAtRestFallsQuiet(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring := f.restingRing()
		time.Sleep(time.Minute)
		for i, limit := range []int{2500, 2500, 2500, 2500, 650} {
			if got := ring[i].Status().Traffic; got == 0 || got > limit {
				t.Errorf("%s has %d B/s, want at most %d", ring[i].name, got, limit)
			}
		}
		f.intact(0)
		w.has(ring[4], "a")
	})
}

//test:long -run ^a_frame
func TestHowSoonASilentPeerIsDownAtRest(t *testing.T) {
	const slack = 50 * time.Millisecond // for the round trips
	for name, c := range map[string]struct {
		wait  func(f *traffic, from, to *host)
		limit time.Duration
	}{
		"a frame to one of two finds both, at every peer": {func(f *traffic, from, to *host) { f.send(from, to, 0) }, heartbeatTimeout},
		"so does watching one":                            {func(_ *traffic, from, to *host) { from.Watch(to.name) }, heartbeatTimeout + chord.TickInterval},
		"nothing waits":                                   {func(*traffic, *host, *host) {}, restTimeout + heartbeatTimeout + chord.TickInterval},
	} {
		t.Run(name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				f := newTraffic(w)
				ring := f.restingRing()
				ring[2].side.Store(1)
				ring[3].side.Store(2)
				unplugged := time.Now()
				c.wait(f, ring[4], ring[2])
				time.Sleep(c.limit + time.Second)
				for _, h := range []*host{ring[0], ring[1], ring[4]} {
					for _, dead := range ring[2:4] {
						if took := f.downAfter(unplugged, h, dead); took > c.limit+slack {
							t.Errorf("%s found %s down after %v", h.name, dead.name, took)
						}
					}
				}
				w.has(ring[4], "a")
			})
		})
	}
}

func TestALinkThatIsCutAtRestIsForwardedAndLosesNothing(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring := f.ring(3)
		time.Sleep(70 * time.Second)
		cut(ring[1], ring[2])
		f.send(ring[1], ring[2], 0)
		f.intact(heartbeatTimeout + chord.TickInterval)
		f.intact(time.Minute)
		w.routed(ring[0], ring[1], ring[2])
	})
}

func TestAnOrdinaryNodeForwardsOnlyWhileItMay(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring, ship := f.ring(2), w.hosts[2]
		var allowed atomic.Bool
		w.start(ship, string(ring[0].name), ordinary, func(cfg *Config) { cfg.MayForward = allowed.Load })
		time.Sleep(5 * time.Second)
		cut(ring...)
		for _, want := range []bool{false, true, false} {
			allowed.Store(want)
			time.Sleep(time.Minute)
			if r, linked := ring[0].Route(ring[1].name); linked != want || ship.Links().Forwards != want {
				t.Fatalf("allowed: %v; linked: %v by way of %q; it says %+v", want, linked, r.Via, ship.Links())
			}
		}
	})
}

//test:long
func TestLinksAtRestHoldOverASatelliteWithLoss(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		w.latency, w.loss = 300*time.Millisecond, 0.05
		f := newTraffic(w)
		super, ship := f.ring(1)[0], w.hosts[1]
		w.start(ship, string(super.name), ordinary, f.watch)
		for range 20 {
			time.Sleep(43 * time.Second)
			f.send(ship, super, 0)
		}
		f.intact(10 * time.Second)
	})
}
