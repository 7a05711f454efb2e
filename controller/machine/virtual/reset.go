package virtual

import "syscall"

// ResetConnections breaks both ends of the process's connections to a port.
func (p *Process) ResetConnections(port uint16) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for s := range p.sockets {
		if c, ok := s.(*conn); ok && c.peer.local.Port() == port {
			c.fail(syscall.ECONNRESET)
			c.peer.fail(syscall.ECONNRESET)
		}
	}
}
