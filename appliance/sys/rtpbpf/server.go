// Package rtpbpf is the privileged side of package offload: it loads the eBPF program that forwards
// RTP, attaches it, and writes its routes. The node's program does not import it.
//
// It does not decide which streams are forwarded, and does not trust the node. A route is in the
// kernel only while the node's own sockets could receive and send its packets, firewall aside.
//
// A route that is refused, or no longer holds, is left out, and the relay forwards that stream.
// Any other failure ends the helper with all its routes, and is told to the node.
package rtpbpf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cilium/ebpf"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"bellwether/media/relay/offload"
)

// Options are those of a helper.
type Options struct {
	Clsact bool                       // also where the kernel has tcx
	Report func(offload.Route, error) // a route was written (nil), or why it is left out; may be nil
}

// server is one node's helper. It uses one goroutine, so that a test can put it into a network namespace.
type server struct {
	options  Options
	node     int    // the connection
	uid      uint32 // of the node
	lastBeat time.Time

	program *ebpf.Program
	routes  *ebpf.Map
	detach  map[uint32]func() error // by interface

	routing, sockets    *netlink.Conn
	routeNews, xfrmNews int               // sockets for notifications, or -1
	mtus                map[uint32]uint32 // a cache, by interface
	ttl                 map[uint8]uint8   // by address family
	policies            policies

	scope   offload.Scope
	streams map[uint32]*stream // by slot
	slots   map[flow]uint32
	sweep   sweep
}

// Serve works for the node at a connected socket, until that disconnects or ctx ends.
// The socket's mode decides who may connect.
func Serve(ctx context.Context, conn *os.File, o Options) error {
	if o.Report == nil {
		o.Report = func(offload.Route, error) {}
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() {
		_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RD) }) // fails only after the end
	})()
	s := &server{
		options: o, node: int(conn.Fd()), routeNews: -1, xfrmNews: -1,
		detach: map[uint32]func() error{}, mtus: map[uint32]uint32{}, streams: map[uint32]*stream{}, slots: map[flow]uint32{},
	}
	if err = s.run(); err != nil {
		_ = unix.Send(s.node, []byte(err.Error()), unix.MSG_NOSIGNAL|unix.MSG_DONTWAIT) // the caller logs it too
	}
	return err
}

func (s *server) run() error {
	peer, err := unix.GetsockoptUcred(s.node, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return fmt.Errorf("identify the node: %w", err)
	}
	loaded, err := load()
	if err != nil {
		return err
	}
	defer loaded.Close()
	s.uid, s.program, s.routes = peer.Uid, loaded.Programs[programName], loaded.Maps["routes"]
	defer s.close()
	if err := s.open(); err != nil {
		return fmt.Errorf("follow the machine's network: %w", err)
	}
	if err := unix.Sendmsg(s.node, []byte(offload.Greeting), unix.UnixRights(loaded.Maps["slots"].FD()), nil, unix.MSG_NOSIGNAL); err != nil {
		return fmt.Errorf("pass the table to the node: %w", err)
	}
	return s.loop()
}

func (s *server) open() (err error) {
	s.ttl = map[uint8]uint8{
		unix.AF_INET:  defaultTTL(unix.AF_INET, unix.SOL_IP, unix.IP_TTL),
		unix.AF_INET6: defaultTTL(unix.AF_INET6, unix.SOL_IPV6, unix.IPV6_UNICAST_HOPS),
	}
	if s.routing, err = netlink.Dial(unix.NETLINK_ROUTE, nil); err != nil {
		return err
	}
	if s.sockets, err = netlink.Dial(unix.NETLINK_SOCK_DIAG, nil); err != nil {
		return err
	}
	// An address comes and goes with its local route.
	s.routeNews, err = subscribe(unix.NETLINK_ROUTE, unix.RTNLGRP_LINK, unix.RTNLGRP_TC, unix.RTNLGRP_NEXTHOP,
		unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE, unix.RTNLGRP_IPV4_RULE, unix.RTNLGRP_IPV6_RULE)
	if err != nil {
		return err
	}
	if s.xfrmNews, err = subscribe(unix.NETLINK_XFRM, xfrmPolicyGroup); errors.Is(err, unix.EPROTONOSUPPORT) {
		return nil // a kernel without IPsec
	}
	return cmp.Or(err, s.policiesChanged())
}

func (s *server) close() {
	for index := range s.detach {
		s.detachFrom(index)
	}
	for _, c := range []*netlink.Conn{s.routing, s.sockets} {
		if c != nil {
			_ = c.Close()
		}
	}
	_, _ = unix.Close(s.routeNews), unix.Close(s.xfrmNews)
}

// heartbeat needs no timer, since the sweep wakes the loop after slowPause.
func (s *server) heartbeat() {
	if time.Since(s.lastBeat) >= slowPause/4 {
		s.lastBeat = time.Now()
		_ = unix.Send(s.node, []byte(offload.Heartbeat), unix.MSG_NOSIGNAL|unix.MSG_DONTWAIT) // a frozen node reads none
	}
}

func (s *server) loop() error {
	message := make([]byte, offload.MaxMessage)
	// The node is polled first and served last, so a request sees every change before it.
	fds := []unix.PollFd{{Fd: int32(s.node), Events: unix.POLLIN}, {Fd: int32(s.routeNews), Events: unix.POLLIN}, {Fd: int32(s.xfrmNews), Events: unix.POLLIN}}
	for {
		s.heartbeat()
		_, err := unix.Poll(fds, int(max(time.Until(s.sweep.next).Milliseconds()+1, 0)))
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if fds[2].Revents != 0 {
			err = s.policiesChanged()
		}
		if fds[1].Revents != 0 {
			s.networkChanged()
		}
		if err == nil && fds[0].Revents != 0 {
			n, _, _ := unix.Recvfrom(s.node, message, unix.MSG_DONTWAIT)
			if n <= 0 {
				return nil
			}
			err = s.handle(message[:n])
		}
		if err := cmp.Or(err, s.recheck()); err != nil {
			return err
		}
	}
}
