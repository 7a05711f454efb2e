package udp

import (
	"net"
	"net/netip"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

func TestASaturatedLoopSharesASingleProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const signalAt = 8 * maxBurst
	other, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback))
	must(t, err)
	defer func() { _ = other.Close() }()
	l, err := Start(Options{Period: time.Nanosecond})
	must(t, err)
	defer func() { must(t, l.Close()) }()

	b := newBatch()
	var socket atomic.Pointer[Socket]
	var handled atomic.Int64
	s, err := l.Listen(loopback, 1<<20, func(b []byte, self netip.AddrPort) {
		_ = socket.Load().WriteTo(b, self)
		if handled.Add(1)%signalAt == 0 {
			_ = socket.Load().WriteTo(b, other.LocalAddr().(*net.UDPAddr).AddrPort())
		}
	})
	must(t, err)
	socket.Store(s)
	for range batchSize {
		must(t, s.WriteTo([]byte("circles"), s.Addr()))
	}
	raw, err := other.SyscallConn()
	must(t, err)
	prompt := 0
	for range 20 {
		// Unlike Read, a raw system call keeps the processor even on a busy machine.
		must(t, raw.Read(func(fd uintptr) bool { return b.receive(int(fd)) > 0 }))
		if handled.Load()%signalAt <= maxBurst {
			prompt++
		}
	}
	if prompt < 10 {
		t.Errorf("another goroutine got %d of 20 datagrams within one burst of the loop, want at least half", prompt)
	}
}
