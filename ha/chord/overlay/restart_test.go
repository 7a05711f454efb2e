package overlay

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"bellwether/packaging/soak"
)

// A restart has the bootstrap setting of the join, as with a PN's stored settings.
func TestRandomJoinsLeavesAndRestarts(t *testing.T) {
	random := rand.New(rand.NewPCG(soak.Seed(t), 1))
	inNetwork(t, func(t *testing.T, w *network) {
		ring, spare, bootstrap := slices.Clone(w.ring(1)), w.hosts[1:5], map[*host]string{}
		w.put(ring[0], "a")
		check := func() {
			time.Sleep(3 * time.Second)
			w.has(ring[0], "a")
			for _, h := range ring {
				if s := h.Status(); len(s.Peers) != len(ring)-1 || len(s.Down) > 0 {
					t.Errorf("in a ring of %d, %s knows %v and waits for %v", len(ring), h.name, s.Peers, s.Down)
				}
			}
		}
		for len(spare) > 0 || len(ring) > 1 {
			joins := len(spare) > 0 && random.IntN(len(ring)) == 0
			if joins {
				h := spare[0]
				ring, spare, bootstrap[h] = append(ring, h), spare[1:], string(ring[0].name)
				t.Logf("%s joins by way of %s", h.name, bootstrap[h])
				w.start(h, bootstrap[h])
			} else {
				t.Logf("%s leaves", ring[0].name)
				must(t, ring[0].Leave(t.Context()))
				ring = ring[1:]
			}
			if joins || random.IntN(2) == 0 {
				check()
			}
			random.Shuffle(len(ring), func(i, j int) { ring[i], ring[j] = ring[j], ring[i] })
			stopped := ring[random.IntN(len(ring)):]
			for _, h := range stopped {
				h.Close()
			}
			for _, h := range stopped {
				t.Logf("%s starts again, as one of %d", h.name, len(stopped))
				w.start(h, bootstrap[h])
			}
			check()
		}
	})
}

func TestOnlyAMemberStartsWithoutItsBootstrapPeer(t *testing.T) {
	const cborNull, cborTrue = "\xf6", "\xf5"
	for _, c := range []struct {
		name     string
		journal  map[string]string // as version 0.2.0 has stored it
		ordinary bool
		want     error
	}{
		{"the last super node starts", map[string]string{"peers": cborNull, "super": cborTrue}, false, nil},
		{"an ordinary node starts after the last super node has left", map[string]string{"peers": cborNull}, true, nil},
		{"a new super node fails", nil, false, ErrNoRing},
		{"a new ordinary node fails", nil, true, ErrNoRing},
	} {
		t.Run(c.name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				h := w.hosts[1]
				for key, value := range c.journal {
					stored := make(chan error, 1)
					h.disk.Share(storeGroup, key, []byte(value), time.Time{}, func(err error) { stored <- err })
					must(t, <-stored)
				}
				for range 2 { // the first attempt changes nothing for the second
					cfg := w.config(h, string(w.hosts[0].name))
					cfg.Ordinary = c.ordinary
					o, err := Start(t.Context(), cfg)
					if err == nil {
						o.Close()
					}
					if !errors.Is(err, c.want) {
						t.Fatalf("got %v, want %v", err, c.want)
					}
				}
			})
		})
	}
}

func TestAPeerIsAMemberOnDiskWhenStartReturns(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		founder, h := w.ring(1)[0], w.hosts[1]
		h.disk.delay.Store(int64(100 * time.Millisecond))
		w.start(h, string(founder.name), ordinary)
		if last, err := newJournal(h.disk, nil).load(nil); !last.member {
			t.Errorf("the disk has %+v, %v", last, err)
		}
	})
}
