package udp

import (
	"fmt"
	"net"
	"net/netip"
	"sync"

	"bellwether/controller/machine"
)

// virtualLoop stands in for the epoll instance on a simulated machine, whose sockets have no
// descriptor. Each socket has a goroutine.
type virtualLoop struct {
	machine machine.Virtual
	serving sync.Mutex // is held during a call of a Handler
	readers sync.WaitGroup

	mu      sync.Mutex
	sockets map[machine.UDPConn]struct{} // nil after close
}

func (v *virtualLoop) listen(s *Socket) (*Socket, error) {
	conn, err := v.machine.BindUDP(s.addr)
	if err != nil {
		return nil, fmt.Errorf("listen udp %s: %w", s.addr, err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.sockets == nil {
		_ = conn.Close() // it has no data
		return nil, net.ErrClosed
	}
	v.sockets[conn] = struct{}{}
	s.fd, s.virtual, s.addr = -1, conn, conn.LocalAddr().(*net.UDPAddr).AddrPort()
	v.readers.Go(func() { v.read(s) })
	return s, nil
}

func (v *virtualLoop) read(s *Socket) {
	for buffer := make([]byte, MaxDatagram+1); ; {
		n, from, err := s.virtual.ReadFromUDPAddrPort(buffer)
		if err != nil {
			break
		}
		if n > 0 && n <= MaxDatagram {
			v.serving.Lock()
			s.handler(buffer[:n], from)
			v.serving.Unlock()
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.sockets, s.virtual)
}

func (v *virtualLoop) close() error {
	v.mu.Lock()
	for conn := range v.sockets {
		_ = conn.Close() // its Socket may have been closed
	}
	v.sockets = nil
	v.mu.Unlock()
	v.readers.Wait()
	return nil
}

// writeVirtual is WriteTo without a descriptor.
func (s *Socket) writeVirtual(datagram []byte, to netip.AddrPort) error {
	if s.virtual == nil {
		return net.ErrClosed
	}
	_, err := s.virtual.WriteToUDPAddrPort(datagram, to)
	return err
}
