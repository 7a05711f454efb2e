// Package udptest shows tests the IP header of a datagram. It opens no socket, and an
// error fails the test.
package udptest

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ReadDSCP returns the next datagram and its DSCP. It waits for a minute.
func ReadDSCP(t testing.TB, conn *net.UDPConn) (datagram []byte, dscp int) {
	t.Helper()
	level, name := unix.SOL_IP, unix.IP_RECVTOS
	if conn.LocalAddr().(*net.UDPAddr).IP.To4() == nil {
		level, name = unix.SOL_IPV6, unix.IPV6_RECVTCLASS
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	errControl := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, name, 1) })
	errDeadline := conn.SetReadDeadline(time.Now().Add(time.Minute))
	datagram, control := make([]byte, 2048), make([]byte, 64)
	n, size, _, _, errRead := conn.ReadMsgUDP(datagram, control)
	if err = errors.Join(err, errControl, errDeadline, errRead); err != nil {
		t.Fatal(err)
	}
	_, class, _, err := unix.ParseOneSocketControlMessage(control[:size])
	if err != nil {
		t.Fatal(err)
	}
	return datagram[:n], int(slices.Max(class) >> 2) // an octet, or an int below 256
}
