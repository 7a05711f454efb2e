// Package machine is what a process of a node asks of its operating system and a
// simulation has to replace: the lease clock, sockets, the health of the disk, and the
// id and the end of the process. The zero Machine is the real operating system.
//
// It does not wrap timers or the time of day, which testing/synctest replaces.
// [StepDetector] finds when the time of day was set, and [Heart] whether the process hangs.
//
// A real socket is returned as package net made it, so reading and writing cost nothing
// more. Errors are those of package net, or of the simulation.
package machine

import (
	"context"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"bellwether/ha/lease"
)

// Machine is the operating system as one process sees it.
type Machine struct {
	Virtual Virtual // nil: the real one
	Heart   *Heart  // nil: no supervisor watches the process
}

// Virtual is a simulated operating system; Machine describes the methods. That of a
// front process is also a vip.Host, and that of a worker process an ha.FileSystem. Its
// sockets have no options and no descriptor: see wire.VirtualSocket.
type Virtual interface {
	Now() time.Duration
	PID() int
	Exit(code int)
	AwaitDisk(dir string) error
	Listen(network, address string) (net.Listener, error)
	ListenUDP(address netip.AddrPort) (UDPConn, error)
	BindUDP(address netip.AddrPort) (UDPConn, error)
	Dial(ctx context.Context, network string, local net.Addr, address string) (net.Conn, error)
	Knock(ctx context.Context, to netip.AddrPort) error
}

// UDPConn is a *net.UDPConn, or a simulated one.
type UDPConn interface {
	net.Conn
	syscall.Conn
	ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
}

// TCPConn is a *net.TCPConn, or a simulated one.
type TCPConn interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
	SetLinger(seconds int) error
}

// Now reads the lease clock, as lease.Now does.
func (m Machine) Now() time.Duration {
	if m.Virtual != nil {
		return m.Virtual.Now()
	}
	return lease.Now()
}

// Clock returns a cheaper Now, as lease.Clock does.
func (m Machine) Clock() func() time.Duration {
	if m.Virtual != nil {
		return m.Virtual.Now
	}
	return lease.Clock()
}

// RealDir returns dir, or "" on a simulated machine. It is for files about the real clocks.
func (m Machine) RealDir(dir string) string {
	if m.Virtual != nil {
		return ""
	}
	return dir
}

// PID returns the id of the process.
func (m Machine) PID() int {
	if m.Virtual != nil {
		return m.Virtual.PID()
	}
	return os.Getpid()
}

// Exit ends the process. In a simulation Exit returns, and the process has lost its
// sockets and its disk.
func (m Machine) Exit(code int) {
	if m.Virtual == nil {
		os.Exit(code)
	}
	m.Virtual.Exit(code)
}

// AwaitDisk precedes a synced write to a real file in dir. A simulated disk takes its
// time here, or refuses the write.
func (m Machine) AwaitDisk(dir string) error {
	if m.Virtual != nil {
		return m.Virtual.AwaitDisk(dir)
	}
	return nil
}

// Listen is lc.Listen. Connections over TCP are TCPConns.
func (m Machine) Listen(lc net.ListenConfig, network, address string) (net.Listener, error) {
	if m.Virtual != nil {
		return m.Virtual.Listen(network, address)
	}
	return lc.Listen(context.Background(), network, address)
}

// ListenUDP is lc.ListenPacket for a UDP network.
func (m Machine) ListenUDP(lc net.ListenConfig, network string, address netip.AddrPort) (UDPConn, error) {
	if m.Virtual != nil {
		return m.Virtual.ListenUDP(address)
	}
	c, err := lc.ListenPacket(context.Background(), network, address.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.UDPConn), nil
}

// BindUDP is ListenUDP for a port that no other socket may have.
func (m Machine) BindUDP(address netip.AddrPort) (UDPConn, error) {
	if m.Virtual != nil {
		return m.Virtual.BindUDP(address)
	}
	return m.ListenUDP(net.ListenConfig{}, "udp", address)
}

// Dial is d.DialContext. A connection over TCP is a TCPConn.
func (m Machine) Dial(ctx context.Context, d net.Dialer, network, address string) (net.Conn, error) {
	if m.Virtual != nil {
		return m.Virtual.Dial(ctx, network, d.LocalAddr, address)
	}
	return d.DialContext(ctx, network, address)
}
