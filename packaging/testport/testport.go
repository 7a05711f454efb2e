// Package testport gives a test ports of its own, for a socket that is opened
// later, again or by another program, that must stay closed, or that no
// datagram for an earlier socket may reach. It is no part of the product.
//
// The ports lie above Linux's default ephemeral range (32768 to 60999), so the
// kernel gives them to nobody. Tests of all processes claim a block of them by
// a listener at its last port. A test fails if all blocks are claimed.
package testport

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
)

const (
	first     = 61440
	blockSize = 16
	blocks    = (1<<16 - first) / blockSize
)

// tried makes a process go through all blocks before it uses one again.
var tried atomic.Int32

// Reserve returns a port that is the test's until it ends, for UDP and TCP at
// every address. So are the 14 ports that follow.
func Reserve(t testing.TB) uint16 {
	t.Helper()
	var err error
	for range blocks {
		port := first + (os.Getpid()+int(tried.Add(1)))%blocks*blockSize
		var claim net.Listener
		if claim, err = net.Listen("tcp4", fmt.Sprint("127.0.0.1:", port+blockSize-1)); err == nil {
			t.Cleanup(func() { _ = claim.Close() })
			return uint16(port)
		}
	}
	t.Fatalf("reserve a port: %v", err)
	return 0
}

// At returns an IP address with a port from Reserve.
func At(t testing.TB, ip string) netip.AddrPort {
	t.Helper()
	return netip.AddrPortFrom(netip.MustParseAddr(ip), Reserve(t))
}
