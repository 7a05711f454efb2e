package mediaserver

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/machine"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
)

// sockets opens the RTP sockets of a server.
type sockets struct {
	open  func(udp.Handler) (ivr.Socket, error)
	close func()

	// After a restart the callers send to their former ports until their re-INVITE. Another
	// call at such a port could record them, since relayed calls share one source address.
	former []uint16
	opened time.Time
}

func openSockets(cfg Config) *sockets {
	s := &sockets{opened: time.Now(), close: func() {}}
	if cfg.Machine.Virtual != nil {
		s.open = func(h udp.Handler) (ivr.Socket, error) { return openVirtual(cfg.Machine, cfg.RTP, h) }
		return s
	}
	// The members of a room are spread too: a loop decodes into a buffer of the member's own.
	loops := udp.NewPool(udp.Processors(), udp.Options{Period: udp.DefaultPeriod, DSCP: cfg.DSCP})
	ports := stream.NewPorts(loops, cfg.RTP, cfg.RTPLow, cfg.RTPHigh)
	s.open = func(h udp.Handler) (ivr.Socket, error) { return ports.Take(true, h, nil) }
	s.close = func() { _ = loops.Close() } // nothing is left to lose
	return s
}

// listen takes a former port only if the range has no other.
func (s *sockets) listen(h udp.Handler) (ivr.Socket, error) {
	for tries := len(s.former); ; tries-- {
		socket, err := s.open(h)
		if err != nil || tries == 0 || time.Since(s.opened) > retransmitted || !slices.Contains(s.former, socket.Addr().Port()) {
			return socket, err
		}
		socket.Close()
	}
}

// virtualSocket is that of a simulated machine, which a udp.Loop cannot poll.
type virtualSocket struct{ conn machine.UDPConn }

func openVirtual(m machine.Machine, addr netip.Addr, h udp.Handler) (ivr.Socket, error) {
	conn, err := m.Virtual.ListenUDP(netip.AddrPortFrom(addr, 0))
	if err != nil {
		return nil, err
	}
	go func() {
		for buffer := make([]byte, udp.MaxDatagram); ; {
			n, from, err := conn.ReadFromUDPAddrPort(buffer)
			if err != nil {
				return
			}
			h(buffer[:n], from)
		}
	}()
	return virtualSocket{conn}, nil
}

func (v virtualSocket) Addr() netip.AddrPort { return v.conn.LocalAddr().(*net.UDPAddr).AddrPort() }
func (v virtualSocket) Close()               { _ = v.conn.Close() }

func (v virtualSocket) WriteTo(datagram []byte, to netip.AddrPort) error {
	_, err := v.conn.WriteToUDPAddrPort(datagram, to)
	return err
}
