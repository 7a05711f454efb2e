package webrtc

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	firstCheckTimeout = 5 * time.Second
	tcpQueue          = 128 // packets that wait for a slow reader
)

var errQueueFull = errors.New("write to TCP peer: queue is full")

// frame is a packet behind its length (RFC 4571 §2).
type frame [2 + bufferSize]byte

var frames = sync.Pool{New: func() any { return new(frame) }}

type tcpConn struct {
	conn  net.Conn
	queue chan *frame // capacity tcpQueue
}

// ServeTCP serves an ICE-TCP connection from which nothing has been read. It
// blocks until the connection ends, and closes it. The first packet must be a
// valid connectivity check and arrive within 5 s; the connection ends 30 s
// after the last check, or with its transport.
func (l *Listener) ServeTCP(conn net.Conn) {
	c := &tcpConn{conn: conn, queue: make(chan *frame, tcpQueue)}
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		c.close()
		return
	}
	l.conns[c] = struct{}{}
	done := make(chan struct{})
	l.wg.Go(func() { c.write(done) })
	l.mu.Unlock()

	p := l.readTCP(c)

	c.close()
	close(done)
	l.mu.Lock()
	delete(l.conns, c)
	l.mu.Unlock()
	if p != nil {
		p.transport.mu.Lock()
		p.transport.removePair(p)
		p.transport.mu.Unlock()
	}
}

// readTCP reads until the connection must end, and returns its pair, if any.
func (l *Listener) readTCP(c *tcpConn) (p *pair) {
	from, err := netip.ParseAddrPort(c.conn.RemoteAddr().String())
	if err != nil {
		from = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	}
	r, buf := bufio.NewReader(c.conn), make([]byte, bufferSize)
	_ = c.conn.SetReadDeadline(time.Now().Add(firstCheckTimeout)) // if this fails, so does the read
	for {
		if _, err := io.ReadFull(r, buf[:2]); err != nil {
			return p
		}
		n := int(binary.BigEndian.Uint16(buf))
		if n == 0 || n > len(buf) {
			if _, err := r.Discard(n); err != nil || p == nil {
				return p
			}
			continue
		}
		if _, err := io.ReadFull(r, buf[:n]); err != nil {
			return p
		}
		if isSTUN(buf) {
			if checked := l.check(buf[:n], from, c); checked != nil {
				if p != nil && p != checked {
					return p // a connection belongs to one transport
				}
				p = checked
				_ = c.conn.SetReadDeadline(time.Now().Add(consentTimeout))
			}
		} else if p != nil {
			p.transport.receive(p, buf[:n])
		}
		if p == nil {
			return nil
		}
	}
}

func (c *tcpConn) enqueue(b []byte) error {
	f := frames.Get().(*frame)
	binary.BigEndian.PutUint16(f[:], uint16(copy(f[2:], b)))
	select {
	case c.queue <- f:
		return nil
	default:
		frames.Put(f)
		return errQueueFull
	}
}

func (c *tcpConn) write(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case f := <-c.queue:
			_, err := c.conn.Write(f[:2+binary.BigEndian.Uint16(f[:])])
			frames.Put(f)
			if err != nil {
				c.close()
				return
			}
		}
	}
}

func (c *tcpConn) close() { _ = c.conn.Close() }
