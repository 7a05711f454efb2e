package overlay

import (
	"crypto/tls"
	"errors"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/ha/chord"
)

// link opens a link as another peer on the machine of from, whose clock is ahead.
func (w *network) link(from, to *host, ahead time.Duration) *tls.Conn {
	raw, err := w.dial(w.t.Context(), from, to)
	must(w.t, err)
	conn := tls.Client(raw, from.tlsConfig())
	id := identity{Instance: 1, Revision: revision, Session: uint64(time.Now().UnixNano())}
	must(w.t, writeFrame(conn, hello{Self: from.name[:len(from.name)-1], Clock: time.Now().Add(ahead).Unix(), identity: id, To: to.name}))
	must(w.t, readFrame(conn, new(hello)))
	return conn
}

// inject sends a message that the host's node has not made.
func (h *host) inject(to *host, m chord.Message) {
	m.To = to.name
	h.step(func(time.Time) { h.send(m) })
}

// Bad input (P2P ring): a forged ID, a malformed record and a looping lookup are each dropped and
// logged once, and no record changes.
func TestFaultyMessagesAreDroppedWithOneLine(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		w.put(ring[0], "a")
		own, stranger := chord.NewVNode(ring[0].name, 0), chord.NewVNode(w.hosts[5].name, 0)
		for line, m := range map[string]chord.Message{
			"not its own":      {Type: chord.MsgNotify, Src: stranger, Dst: own},
			"malformed record": {Type: chord.MsgStore, Records: []chord.Record{{Key: key(0), Name: "a", Version: math.MaxUint64}}},
			"lookup loop":      {Type: chord.MsgLookup, Dst: own, Origin: stranger.Peer, Path: slices.Repeat([]chord.VNode{own}, 64)},
		} {
			for range 10 {
				ring[1].inject(ring[0], m)
			}
			if time.Sleep(time.Second); ring[0].log.count(line) != 1 {
				t.Errorf("want one line with %q in\n%s", line, &ring[0].log.b)
			}
		}
		time.Sleep(5 * time.Second)
		if w.has(ring[0], "a"); ring[0].IsDown(stranger.Peer) || len(ring[0].Status().Peers) != 1 {
			t.Errorf("the peer has turned to %s", stranger.Peer)
		}
	})
}

// Bad input (P2P ring): a replayed record neither undoes a change or a deletion nor prolongs
// its own life, also after a restart.
func TestReplayedRecordsChangeNothing(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		write := func(records ...chord.Record) (stored []chord.Record) {
			must(t, w.atOwner(ring[0], key(0), func(o *Overlay) (err error) {
				if err = store(o, key(0), records...); err == nil {
					stored, err = o.Get(key(0))
				}
				return err
			}))
			return stored
		}
		value := []byte(key(0))
		old := write(chord.Record{Name: "changed", Value: []byte("old")}, chord.Record{Name: "deleted", Value: value},
			chord.Record{Name: "expired", Value: value, TTL: 10 * time.Second})
		write(chord.Record{Name: "changed", Value: value}, chord.Record{Name: "deleted"})
		for i, h := range ring {
			h.Close()
			w.start(h, string(ring[1-i].name))
		}
		time.Sleep(5 * time.Second)
		for _, kind := range []chord.Type{chord.MsgStore, chord.MsgBatch} {
			ring[0].inject(ring[1], chord.Message{Type: kind, Records: old})
			ring[1].inject(ring[0], chord.Message{Type: kind, Records: old})
		}
		time.Sleep(6 * time.Second)
		must(t, w.atOwner(ring[0], key(0), func(o *Overlay) error { return has(o, key(0), "changed") }))
	})
}

// Bad input (P2P ring): a peer whose clock is an hour ahead is admitted, and one line is logged.
func TestAClockThatDiffersIsLogged(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		for range 3 {
			conn := w.link(ring[1], ring[0], time.Hour)
			time.Sleep(time.Second)
			must(t, conn.NetConn().Close())
		}
		if log := &ring[0].log; log.count("clock") != 1 || log.count("ahead=1h0m0s") != 1 {
			t.Errorf("the log is\n%s", &log.b)
		}
	})
}

// Bad input (P2P ring): joins above the rate limit are delayed and logged once; lookups are not
// delayed.
func TestJoinsAreRateLimited(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		first, h, joiner := w.ring(1)[0], w.hosts[1], w.hosts[2]
		w.start(h, string(first.name), ordinary)
		w.put(h, "a")
		var mu sync.Mutex
		answered := map[bool]int{}
		for _, joining := range []bool{true, false} {
			for range 1000 {
				h.step(func(now time.Time) { // a lookup whose only transmission is this one
					seq := h.node.Lookup(now, chord.ID{})
					m := h.node.Flush().Messages[0]
					m.Joining = joining
					h.send(m)
					h.lookups[seq] = func(chord.Result) {
						mu.Lock()
						defer mu.Unlock()
						answered[joining]++
					}
				})
			}
		}
		time.Sleep(chord.TickInterval / 5)
		mu.Lock()
		if answered[true] != 2*joinRate*virtualNodes || answered[false] != 1000 {
			t.Errorf("%d joins and %d lookups of 1000 are answered", answered[true], answered[false])
		}
		mu.Unlock()
		w.start(joiner, string(first.name))
		if w.has(joiner, "a"); first.log.count("too many peers are joining") != 1 {
			t.Errorf("the log is\n%s", &first.log.b)
		}
	})
}

func TestAPeerWithAFullDiskStillTakesOverKeys(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(3)
		w.put(ring[0], "a")
		ring[1].disk.full.Store(true)
		if err := w.atOwner(ring[0], key(0), func(o *Overlay) error { return put(o, key(0), "a") }); !errors.Is(err, errFull) && !errors.Is(err, chord.ErrTimeout) {
			t.Fatalf("got %v", err)
		}
		ring[0].side.Store(1)
		unplugged := time.Now()
		if w.has(ring[2], "a"); time.Since(unplugged) > 1500*time.Millisecond {
			t.Errorf("all keys were read after %v", time.Since(unplugged))
		}
	})
}
