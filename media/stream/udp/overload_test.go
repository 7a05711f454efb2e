package udp

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

func TestOnlyAnOverloadedLoopDropsOldAudio(t *testing.T) {
	for _, c := range []struct {
		crowded time.Duration
		audio   bool
		want    string
	}{{-time.Hour, true, "0123"}, {overloadAfter, false, "0123"}, {overloadAfter, true, "23"}} {
		l, err := Start(Options{MaxBacklog: 2})
		must(t, err)
		t.Cleanup(func() { must(t, l.Close()) })
		held, release, got := make(chan string), make(chan struct{}), make(chan string, 4*maxBurst)
		sender, err := l.Listen(loopback, 0, func([]byte, netip.AddrPort) {
			close(held)
			<-release
			l.crowded = time.Now().Add(-c.crowded)
		})
		must(t, err)
		must(t, sender.WriteTo([]byte("hold"), sender.Addr()))
		next(t, held)
		for range maxBurst {
			s := listen(t, l, loopback, got)
			s.SetAudio(c.audio)
			for i := range 4 {
				must(t, sender.WriteTo(fmt.Append(nil, i), s.Addr()))
			}
		}
		close(release)
		for i := range maxBurst * len(c.want) { // each socket is emptied at one visit
			if text := next(t, got); text[0] != c.want[i%len(c.want)] {
				t.Fatalf("%+v: datagram %d is %q", c, i, text)
			}
		}
	}
}
