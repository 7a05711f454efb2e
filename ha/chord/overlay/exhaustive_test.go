//go:build !race || soak

package overlay

import (
	"errors"
	"strings"
	"testing"
	"time"

	"bellwether/ha/chord"
)

//test:long
func TestARingSpansContinents(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		w.latency = 100 * time.Millisecond
		began := time.Now()
		ring := w.ring(5)
		joined := time.Since(began)
		w.put(ring[1], "desk")
		time.Sleep(time.Minute)
		ring[0].side.Store(1)
		ring[3].side.Store(2)
		unplugged := time.Now()
		w.has(ring[2], "desk")
		outage := time.Since(unplugged)
		time.Sleep(time.Minute)
		w.put(ring[4], "mobile")
		if joined > time.Minute || outage > 2500*time.Millisecond || ring[2].log.count("is down") != 2 {
			t.Errorf("the peers joined in %v, the outage was %v, and one logs\n%s", joined, outage, &ring[2].log.b)
		}
	})
}

// The queue of the link takes whatever is sent, so its length is also the memory of a transfer.
// The ring has 3.6 MB of audio and 0.8 MB of users, and one of its four hosts a link of 2 Mbit/s.
//
//test:long
func TestRegistrationsDoNotWaitForBulkTransfers(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		first, slow := w.ring(1)[0], w.hosts[3]
		for i := range 2000 {
			must(t, store(first.Overlay, key(i), chord.Record{Name: "password", Value: make([]byte, 300)}))
		}
		w.record(first, recordings)
		w.start(w.hosts[1], string(first.name))
		w.start(w.hosts[2], string(first.name))
		w.awaitCopies(w.hosts[:3]...)
		phase := func(name string, lines int, change func()) {
			slow.up.reset(slowRate)
			slow.down.reset(slowRate)
			began, stop := time.Now(), w.register(first)
			change()
			longest := stop()
			sent, up := slow.up.reset(slowRate)
			received, down := slow.down.reset(slowRate)
			t.Logf("%s: %v, %d kB, longest queue %v, longest registration %v", name, time.Since(began), (sent+received)/1000, max(up, down), longest)
			if sent+received < 1_000_000 || max(up, down) > 900*time.Millisecond || longest > 3*time.Second {
				t.Errorf("%s: too little was copied, or too much had to wait", name)
			}
			if got := first.log.count("is down") + slow.log.count("is down"); got != lines {
				t.Fatalf("%s: the logs are\n%s%s", name, &first.log.b, &slow.log.b)
			}
		}
		phase("join", 0, func() {
			cfg := w.config(slow, string(first.name))
			cfg.Entering = func(o *Overlay) { slow.Overlay = o }
			_, err := Start(t.Context(), cfg)
			must(t, err)
			w.awaitCopies(w.hosts[:4]...)
		})
		phase("repair", 2, func() {
			w.hosts[1].Close()
			w.awaitCopies(first, w.hosts[2], slow)
		})
		first.Close()
		w.hosts[2].Close()
		first = w.hosts[4]
		w.start(first, string(slow.name), ordinary)
		slow.log.b.Reset()
		phase("leave", 0, func() {
			must(t, errors.Join(first.Promote(t.Context()), slow.Leave(t.Context())))
		})
		if w.play(first, recordings); first.Status().Owned != 2000+recordings {
			t.Errorf("the last peer has %d keys", first.Status().Owned)
		}
	})
}

func TestLinksHoldOverASatelliteWithLoss(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		w.latency, w.loss = 300*time.Millisecond, 0.05
		f := newTraffic(w)
		ring := w.hosts[:3]
		w.start(ring[2], string(f.ring(2)[0].name), ordinary, f.watch)
		f.run(20*time.Second, ring...)
		cut(ring[1:]...)
		f.run(30*time.Second, ring...)
		w.routed(ring[0], ring[1:]...)
		f.intact(10 * time.Second)
	})
}

func TestFailuresBehindAHubAreFoundInASecond(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		f := newTraffic(w)
		ring := f.ring(4)
		cut(ring[1:]...)
		time.Sleep(3 * time.Second)
		w.put(ring[1], "a")
		lost := ring[3]
		lost.side.Store(1)
		unplugged := time.Now()
		time.Sleep(3 * time.Second)
		for _, h := range ring[:3] {
			if there, back := f.downAfter(unplugged, h, lost), f.downAfter(unplugged, lost, h); max(there, back) > heartbeatTimeout+2*w.latency {
				t.Errorf("%s found the branch down after %v, and the branch found it after %v", h.name, there, back)
			}
		}
		w.put(ring[2], "b")
		lost.side.Store(0)
		time.Sleep(10 * time.Second)
		w.routed(ring[0], ring[1:]...)
		w.has(lost, "a b")
		must(t, lost.Leave(t.Context()))
		time.Sleep(2 * time.Second)
		if w.has(ring[1], "a b"); len(ring[1].Status().Down) > 0 {
			t.Errorf("%v are down after a spoke has left", ring[1].Status().Down)
		}
	})
}

// Bad input (P2P ring): a link that works one way only, or flaps, is gone round, and nothing is lost.
func TestABadLinkIsGoneRound(t *testing.T) {
	for name, spoil := range map[string]func(a, b *host, second int){
		"it works one way": func(a, b *host, _ int) { a.deaf.Store(b, true) },
		"it flaps": func(a, b *host, second int) {
			if heal := cut(a, b); second%8 >= 2 {
				heal()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				f := newTraffic(w)
				ring := f.ring(3)
				for second := range 30 {
					spoil(ring[1], ring[2], second)
					if f.run(time.Second, ring[1:]...); second > 1 {
						w.routed(ring[0], ring[1:]...)
					}
				}
				f.intact(time.Second)
			})
		})
	}
}

func TestEveryKeyIsServedSoonAfterTwoOfFiveAreUnplugged(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(5)
		time.Sleep(5 * time.Second)
		w.put(ring[1], "desk")
		ring[0].side.Store(1)
		ring[3].side.Store(2)
		unplugged := time.Now()
		w.has(ring[2], "desk")
		w.put(ring[4], "mobile")
		if outage := time.Since(unplugged); outage > 1500*time.Millisecond {
			t.Errorf("all keys were read and written after %v", outage)
		}
		time.Sleep(time.Minute)
		if got := ring[2].log.count("is down"); got != 2 || len(ring[2].Status().Down) != 2 {
			t.Errorf("%d lines say that a peer is down, and the status has %v", got, ring[2].Status().Down)
		}
	})
}

//test:long
func TestRingsMergeThoughEveryPeerRestartedInThePartition(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(4)
		ring[0].side.Store(1)
		ring[1].side.Store(1)
		for _, h := range ring {
			time.Sleep(10 * time.Second)
			h.Close()
			w.start(h, "")
		}
		w.put(ring[0], "a")
		ring[0].side.Store(0)
		ring[1].side.Store(0)
		time.Sleep(45 * time.Second)
		w.has(ring[3], "a")
	})
}

// Bad input (P2P ring): a peer that flaps every 5 s loses no record, and one line is logged.
//
//test:long
func TestAPeerThatFlapsLosesNothing(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(4)
		names := strings.Fields("a b c d e f g h")
		for i, name := range names {
			ring[0].side.Store(int32(1 - i%2))
			w.put(ring[1], name)
			time.Sleep(5 * time.Second)
		}
		time.Sleep(5 * time.Second)
		w.has(ring[0], strings.Join(names, " "))
		if log := &ring[1].log; log.count("is down") != flapOutages-1 || log.count("flaps") != 1 {
			t.Errorf("the log is\n%s", &log.b)
		}
	})
}
