package ivr

import (
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"syscall"

	"bellwether/media/udp"
)

// Ports opens RTP sockets at the even ports of a range, in turn, so that late packets of
// one call do not reach the next. It is safe for concurrent use.
type Ports struct {
	Loop      *udp.Loop
	Addr      netip.Addr
	Low, High uint16 // inclusive; 0: any port

	next atomic.Uint32
}

// Listen opens a socket. Ports that are in use are skipped.
func (p *Ports) Listen(h udp.Handler) (Socket, error) {
	first := uint32(p.Low) + uint32(p.Low)%2
	count := uint32(max(0, int(p.High)+2-int(first))) / 2
	start := p.next.Add(1) - 1
	for i := range count {
		socket, err := p.Loop.Listen(netip.AddrPortFrom(p.Addr, uint16(first+(start+i)%count*2)), 0, h)
		if err == nil {
			p.next.Add(i)
			socket.SetAudio(true)
			return socket, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, err
		}
	}
	return nil, fmt.Errorf("no RTP port is free from %d to %d", p.Low, p.High)
}
