package mesh

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/machine/cadence"
)

// answering returns a connection whose peer counts words and, unless cut, echoes them.
func answering(t *testing.T, count *atomic.Int32, cut *atomic.Bool) net.Conn {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = far.Close() })
	go func() {
		for b := make([]byte, pingLen); ; {
			if _, err := io.ReadFull(far, b); err != nil {
				return
			}
			if count.Add(1); !cut.Load() {
				_, _ = far.Write(b)
			}
		}
	}()
	return near
}

func TestHeartbeatsTakeThePlaceOfPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &way{m: &Mesh{began: time.Now()}, began: time.Now().Add(-time.Second), choice: newChoice(0)}
		var pings, beats atomic.Int32
		var pingsLost, beatsLost atomic.Bool
		raft := &lockstep{Conn: answering(t, &beats, &beatsLost), way: w}
		go func() {
			for b := make([]byte, pingLen); ; <-cadence.After(pingEvery) {
				_, _ = raft.Write(b)
				if _, err := raft.Read(b); err != nil {
					return
				}
			}
		}()
		path := answering(t, &pings, &pingsLost)
		go w.ping(t.Context(), path, "")
		<-time.After(time.Millisecond)
		after := func(d time.Duration, wantPings int32, wantDoubt bool) {
			t.Helper()
			pings.Store(0)
			<-time.After(d)
			w.mu.Lock()
			defer w.mu.Unlock()
			if n, doubt := pings.Load(), w.choice.doubtful(w.clock()); n != wantPings || doubt != wantDoubt {
				t.Errorf("%d pings, doubt %v; want %d, %v", n, doubt, wantPings, wantDoubt)
			}
		}
		after(3*time.Second, 3, false)
		beatsLost.Store(true)
		after(time.Second, 19, false) // from the second missing heartbeat on
		pingsLost.Store(true)
		after(doubt, 3, true)
	})
}

// A follower learns only from another follower's next ping that its response has arrived.
func TestAFollowerLeavesACutWayAsSoonAsWithPings(t *testing.T) {
	const cut = time.Second
	for name, lastBeat := range map[string]time.Duration{"heartbeats are lost": cut, "responses are lost": cut + pingEvery} {
		c := newChoice(0)
		c.round["c"] = new(route)
		now := pingEvery
		for ; !c.look(now) && now < 2*cut; now += c.period(now) {
			if now <= lastBeat {
				c.delivered(now-pingEvery, now)
			}
			if c.doubtful(now) {
				if now <= lastBeat+doubt-pingEvery/2 {
					t.Errorf("%s: doubt at %v", name, now)
				}
				c.round["c"].heard(now)
			}
		}
		if c.via != "c" || now-cut > quiet+pingEvery/2 {
			t.Errorf("%s: the way is %q after %v", name, c.via, now-cut)
		}
	}
}

func TestWhichHeartbeatsSpareAFollowersPings(t *testing.T) {
	for _, tt := range []struct {
		name             string
		gap              time.Duration
		relayed, covered bool
	}{
		{"direct and on time", pingEvery, false, true},
		{"each after the timeout of the one before", 2 * time.Second, false, false},
		{"relayed", pingEvery, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &way{began: time.Now(), choice: newChoice(0)}
			m := new(Mesh)
			m.roster.Store(&roster{ways: map[string]*way{"b": w}})
			relay := &maybeRelayed{answering(t, new(atomic.Int32), new(atomic.Bool)), w}
			for range 40 {
				<-time.After(tt.gap)
				if b := make([]byte, pingLen); tt.relayed {
					_, _ = relay.Write(b)
					_, _ = relay.Read(b)
				}
				m.Heartbeat("b")
			}
			if covered, heard := w.choice.covered(w.clock()), w.choice.direct.answered != 0; covered != tt.covered || heard != tt.covered {
				t.Errorf("%s: covered %v, the direct way counts as heard %v", tt.name, covered, heard)
			}
		})
	}
}
