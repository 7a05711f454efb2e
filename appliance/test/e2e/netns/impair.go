package netns

import (
	"bytes"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Impair delays each frame from and to a host, and loses every nth, until the test ends. The frames
// pass this process between two tap devices, since not every kernel has netem.
func (l LAN) Impair(t testing.TB, host int, delay time.Duration, nth int) {
	t.Helper()
	near, far := l.ns.openTap(t, fmt.Sprint("near", host)), l.ns.openTap(t, fmt.Sprint("far", host))
	l.ns.Run(t, "ip link add line%d up type bridge forward_delay 0", host)
	l.ns.Run(t, "ip link set near%d master line%[1]d up", host)
	l.ns.Run(t, "ip link set far%d master br0 up", host)
	l.ns.Run(t, "ip link set port%d master line%[1]d", host)
	var wg sync.WaitGroup
	wg.Go(func() { carry(near, far, delay, nth) })
	wg.Go(func() { carry(far, near, delay, nth) })
	t.Cleanup(func() {
		must(t, near.Close())
		must(t, far.Close())
		wg.Wait()
	})
}

func (ns Namespace) openTap(t testing.TB, name string) (tap *os.File) {
	t.Helper()
	ns.Do(t, func() {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		must(t, err)
		request, err := unix.NewIfreq(name)
		must(t, err)
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
		tap = os.NewFile(uintptr(fd), name)
	})
	return tap
}

// carry returns when from is closed.
func carry(from, to *os.File, delay time.Duration, nth int) {
	type frame struct {
		bytes []byte
		due   time.Time
	}
	queue := make(chan frame, 4096) // a full one holds the reader up, and the tap drops
	go func() {
		defer close(queue)
		for count, buf := 1, make([]byte, 2048); ; count++ {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			if count%nth != 0 {
				queue <- frame{bytes.Clone(buf[:n]), time.Now().Add(delay)}
			}
		}
	}()
	for f := range queue {
		<-time.After(time.Until(f.due))
		_, _ = to.Write(f.bytes) // an error is a lost frame
	}
}
