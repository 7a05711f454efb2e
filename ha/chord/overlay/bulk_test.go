package overlay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/ha"
	"bellwether/ha/chord"
)

const (
	slowRate   = 250_000 // bytes a second
	recordings = 60
	audioBytes = 60_000
	month      = 30 * 24 * time.Hour
)

func audioKey(i int) string { return fmt.Sprint("audio/", i) }

func audio(i int) []byte { return bytes.Repeat([]byte{byte(i)}, audioBytes) }

func (w *network) atOwner(from *host, key string, f func(*Overlay) error) error {
	return atOwner(from.Overlay, func(p chord.Peer) *Overlay { return w.host(p).Overlay }, key, f)
}

func (w *network) record(from *host, count int) {
	w.t.Helper()
	for i := range count {
		must(w.t, w.atOwner(from, audioKey(i), func(o *Overlay) error {
			return store(o, audioKey(i), chord.Record{Value: audio(i), TTL: month})
		}))
	}
}

// play returns the last of the recordings, when it has checked all.
func (w *network) play(from *host, count int) (last chord.Record) {
	w.t.Helper()
	for i := range count {
		must(w.t, w.atOwner(from, audioKey(i), func(o *Overlay) error {
			records, err := o.Get(audioKey(i))
			if err != nil {
				return err
			}
			if len(records) != 1 || !bytes.Equal(records[0].Value, audio(i)) {
				return fmt.Errorf("%s is missing or damaged", audioKey(i))
			}
			last = records[0]
			return nil
		}))
	}
	return last
}

// register writes a user five times a second until the returned function is called, which
// returns the longest time that a lookup and Put took.
func (w *network) register(from *host) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	var longest time.Duration
	wg.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			began := time.Now()
			if err := w.atOwner(from, key(i), func(o *Overlay) error { return put(o, key(i), "desk") }); err != nil {
				w.t.Errorf("register %s: %v", key(i), err)
			}
			longest = max(longest, time.Since(began))
			time.Sleep(200 * time.Millisecond)
		}
	})
	return func() time.Duration {
		cancel()
		wg.Wait()
		return longest
	}
}

// awaitCopies returns when the hosts have fetched nothing for five seconds.
func (w *network) awaitCopies(hosts ...*host) {
	w.t.Helper()
	for quiet, seconds := 0, 0; quiet < 5; seconds++ {
		time.Sleep(time.Second)
		quiet++
		for _, h := range hosts {
			if h.Status().Fetching > 0 {
				quiet = 0
			}
		}
		if seconds > 600 {
			w.t.Fatal("the copying does not end")
		}
	}
}

func TestAKeyIsNotServedWithoutItsAudioAndIsFetchedFirst(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		first, slow := w.ring(1)[0], w.hosts[1]
		w.record(first, recordings)
		slow.down.reset(slowRate)
		w.start(slow, string(first.name))
		if w.play(first, 3); slow.Status().Fetching < recordings/3 {
			t.Errorf("only %d keys are left to fetch", slow.Status().Fetching)
		}
	})
}

func TestALeaveEndsOnlyWhenTheRecordsAreOnDisk(t *testing.T) {
	for name, edit := range map[string]func(*disk){
		"the disk is slow": func(d *disk) { d.delay.Store(int64(15 * time.Second)) },
		"the disk is full": func(d *disk) { d.full.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				first, h := w.ring(1)[0], w.hosts[1]
				must(t, put(first.Overlay, key(0), "a"))
				edit(h.disk)
				w.start(h, string(first.name))
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				if err := first.Leave(ctx); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("got %v, though the record is on no other disk", err)
				}
				h.disk.full.Store(false)
				h.disk.delay.Store(0)
				must(t, first.Leave(t.Context()))
				h.Close()
				w.start(h, "")
				must(t, has(h.Overlay, key(0), "a"))
			})
		})
	}
}

func TestComparisonsNeitherHashNorSendAudioAgain(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		traffic := func() int {
			ring[0].up.reset(0)
			time.Sleep(30 * time.Second)
			sent, _ := ring[0].up.reset(0)
			return sent
		}
		time.Sleep(10 * time.Second)
		idle := traffic()
		w.record(ring[0], 20)
		for i := range 20 { // which a new hash would show as a difference
			must(t, w.atOwner(ring[0], audioKey(i), func(o *Overlay) error {
				records, err := o.Get(audioKey(i))
				records[0].Value[0]++
				return err
			}))
		}
		if got := traffic(); got > idle+audioBytes/2 {
			t.Errorf("%d bytes were sent in 30 s, and %d without audio", got, idle)
		}
	})
}

func TestAMonthsTTLRunsOnWhileTheRingIsStopped(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		first, second := w.ring(1)[0], w.hosts[1]
		w.record(first, 4)
		first.Close()
		time.Sleep(20 * 24 * time.Hour)
		w.start(first, "")
		w.start(second, string(first.name))
		must(t, first.Leave(t.Context()))
		second.Close()
		time.Sleep(9 * 24 * time.Hour)
		w.start(second, "")
		if left := w.play(second, 4).TTL; left > 24*time.Hour || left < 24*time.Hour-time.Minute {
			t.Errorf("%v are left after 29 days", left)
		}
		second.Close()
		time.Sleep(24 * time.Hour)
		w.start(second, "")
		time.Sleep(31 * time.Second)
		second.disk.Range(storeGroup, func(r ha.Record) bool {
			if strings.HasPrefix(r.Key, recordPrefix) {
				t.Errorf("%s is in the journal after 30 days", r.Key)
			}
			return true
		})
	})
}
