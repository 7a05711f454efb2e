package mediaserver

import (
	"slices"
	"time"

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
	s := &sockets{opened: time.Now()}
	// The members of a room are spread too: a loop decodes into a buffer of the member's own.
	loops := udp.NewPool(udp.Processors(), udp.Options{Period: udp.DefaultPeriod, DSCP: cfg.DSCP, Machine: cfg.Machine})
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
