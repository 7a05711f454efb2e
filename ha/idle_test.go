package ha

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/ha/pair"
)

func TestAnIdleStoreSkipsEverySecondBeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var busy atomic.Bool
		sent := make(chan []byte, 100)
		r := NewReplicated(mustOpen(t, "d", Options{fs: newFakeDisk()}), PairOptions{
			Self: "a", Log: quiet, Idle: func(string) bool { return !busy.Load() },
			Send: func(_ string, msg []byte) bool { sent <- slices.Clone(msg); return true },
		})
		defer func() { _ = r.Close() }()
		r.SetGroups([]GroupRole{{Group: 1, Epoch: 1, Role: Standby, Peer: "b"}})
		var last []byte
		beats := func(d time.Duration) (n int) {
			for <-time.After(d); len(sent) > 0; n++ {
				last = <-sent
			}
			return n
		}
		beats(time.Second + time.Millisecond)
		if n := beats(20 * pair.Heartbeat); n != 10 {
			t.Errorf("%d of 20 beats while idle", n)
		}
		busy.Store(true)
		r.Receive("b", last)
		if n := beats(20 * pair.Heartbeat); n != 20 {
			t.Errorf("%d of 20 beats after the peer said that it is busy", n)
		}
	})
}
