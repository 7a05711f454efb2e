// Package agent is what runs in the handset's virtual machine: a net/rpc service that runs ip,
// and opens, reads and writes sockets on command.
//
// It splits TCP streams into SIP messages, and knows nothing else of SIP or IPsec.
// Every error goes to the caller.
package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"bellwether/cscf/sipmsg"
)

// Path is a TCP connection, or a pair of UDP ports.
type Path struct {
	Transport     sipmsg.Transport
	Local, Remote netip.AddrPort
}

// Packet is a SIP message, or without Data the end of a TCP connection.
type Packet struct {
	Path
	Data []byte
	Dial bool // for Send: connect if there is no connection
}

// Listener is a TCP port.
type Listener struct {
	Local netip.AddrPort
	Deaf  bool // a SYN gets no answer
}

// None is the argument or result of a call that has none.
type None struct{}

// Agent is the service.
type Agent struct {
	udp      sync.Map // netip.AddrPort to *net.UDPConn
	tcp      sync.Map // Path to net.Conn
	received chan Packet
}

// New returns an agent without sockets.
func New() *Agent { return &Agent{received: make(chan Packet, 256)} }

// IP runs commands of ip(8), one a line.
func (*Agent) IP(batch string, _ *None) error {
	cmd := exec.Command("/ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(batch + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}

// Stats returns the kernel's counters of IPsec errors.
func (*Agent) Stats(_ None, text *[]byte) (err error) {
	*text, err = os.ReadFile("/proc/net/xfrm_stat")
	return err
}

// Receive waits for the next packet of any socket.
func (a *Agent) Receive(_ None, p *Packet) error {
	*p = <-a.received
	return nil
}

// ListenUDP opens a UDP port.
func (a *Agent) ListenUDP(local netip.AddrPort, _ *None) error {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(local))
	if err != nil {
		return err
	}
	a.udp.Store(local, conn)
	go func() {
		for b := make([]byte, 1<<16); ; {
			n, remote, err := conn.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			a.received <- Packet{Path: Path{sipmsg.UDP, local, remote}, Data: bytes.Clone(b[:n])}
		}
	}()
	return nil
}

// ListenTCP opens a TCP port.
func (a *Agent) ListenTCP(l Listener, _ *None) error {
	config := net.ListenConfig{KeepAlive: -1}
	config.SetMultipathTCP(false)
	if l.Deaf {
		config.Control = control(func(fd int) error {
			dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
			return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
		})
	}
	listener, err := config.Listen(context.Background(), "tcp", l.Local.String())
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			a.serve(Path{sipmsg.TCP, l.Local, conn.RemoteAddr().(*net.TCPAddr).AddrPort()}, conn)
		}
	}()
	return nil
}

// Send writes a packet.
func (a *Agent) Send(p Packet, _ *None) error {
	if conn, ok := a.udp.Load(p.Local); ok && p.Transport == sipmsg.UDP {
		_, err := conn.(*net.UDPConn).WriteToUDPAddrPort(p.Data, p.Remote)
		return err
	}
	if conn, ok := a.tcp.Load(p.Path); ok {
		_, err := conn.(net.Conn).Write(p.Data)
		return err
	}
	if !p.Dial || p.Transport != sipmsg.TCP {
		return net.ErrClosed
	}
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(p.Local), KeepAlive: -1, Control: control(func(fd int) error {
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	})}
	conn, err := dialer.Dial("tcp", p.Remote.String())
	if err != nil {
		return err
	}
	a.serve(p.Path, conn)
	_, err = conn.Write(p.Data)
	return err
}

// SendESP writes the data as an IP packet of protocol 50.
func (*Agent) SendESP(p Packet, _ *None) error {
	conn, err := net.DialIP("ip:50", &net.IPAddr{IP: p.Local.Addr().AsSlice()}, &net.IPAddr{IP: p.Remote.Addr().AsSlice()})
	if err != nil {
		return err
	}
	_, err = conn.Write(p.Data)
	return errors.Join(err, conn.Close())
}

func (a *Agent) serve(path Path, conn net.Conn) {
	a.tcp.Store(path, conn)
	go func() {
		a.read(path, conn)
		_ = conn.Close()
		a.tcp.CompareAndDelete(path, conn)
		a.received <- Packet{Path: path}
	}()
}

func (a *Agent) read(path Path, conn net.Conn) {
	var framer sipmsg.Framer
	for b := make([]byte, 1<<14); ; {
		switch unit, raw, err := framer.Next(); {
		case err != nil:
			a.received <- Packet{Path: path, Data: []byte(err.Error())} // fails the test, as it is no SIP
			return
		case unit == sipmsg.Whole:
			a.received <- Packet{Path: path, Data: bytes.Clone(raw)}
		case unit != sipmsg.Ping:
			n, err := conn.Read(b)
			if err != nil {
				return
			}
			framer.Push(b[:n])
		}
	}
}

func control(set func(fd int) error) func(string, string, syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		var setErr error
		err := c.Control(func(fd uintptr) { setErr = set(int(fd)) })
		return errors.Join(err, setErr)
	}
}
