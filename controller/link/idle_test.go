package link

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// lossyConn counts its writes, and loses them once it is cut.
type lossyConn struct {
	net.Conn
	writes atomic.Int64
	cut    atomic.Bool
}

func (c *lossyConn) Write(p []byte) (int, error) {
	if c.writes.Add(1); c.cut.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func TestKeepAlivesFollowTheTraffic(t *testing.T) {
	for _, tt := range []struct {
		name       string
		eachSecond func(a, b *Conn) error
		writes     int64         // of a, in 20 s
		noticed    time.Duration // by b, after a cut
	}{
		{"an idle link has one every 2 s", func(_, _ *Conn) error { return nil }, 10, 3750 * time.Millisecond},
		{"reports replace them", func(a, _ *Conn) error { return a.Notify("load", nil) }, 20, 3750 * time.Millisecond},
		{"SIP from the peer restores the full rate", func(_, b *Conn) error { return b.SendSIP(&SIP{}) }, 40, 1750 * time.Millisecond},
		{"and so does SIP to the peer", func(a, _ *Conn) error { return a.SendSIP(&SIP{}) }, 60, 1750 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				na, nb := net.Pipe()
				wire, o := &lossyConn{Conn: na}, Options{MayIdle: func() bool { return true }}
				a, b := New(wire, nopHandler{}, o), New(nb, nopHandler{}, o)
				start(t, a, b)
				time.Sleep(time.Minute + 100*time.Millisecond)
				for second := range 22 {
					if second == 2 {
						wire.writes.Store(0)
					}
					if err := tt.eachSecond(a, b); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
				}
				if n := wire.writes.Load(); n != tt.writes {
					t.Errorf("%d writes, want %d", n, tt.writes)
				}
				wire.cut.Store(true)
				if time.Sleep(tt.noticed); !errors.Is(b.Err(), ErrSilent) {
					t.Errorf("%v after the cut: %v, want ErrSilent", tt.noticed, b.Err())
				}
			})
		})
	}
}
