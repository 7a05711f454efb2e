package virtual

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// descriptor is what all sockets share: an owner, and a read that waits.
type descriptor struct {
	p        *Process
	socket   socket
	closed   bool
	readable sync.Cond
	deadline time.Time
	timer    *time.Timer // of deadline
}

func (d *descriptor) open(p *Process, s socket) {
	d.p, d.socket, d.readable.L = p, s, &p.net.mu
	p.sockets[s] = true
}

func (d *descriptor) close() {
	d.closed = true
	delete(d.p.sockets, d.socket)
	if d.timer != nil {
		d.timer.Stop()
	}
	d.readable.Broadcast()
}

func (d *descriptor) thaw() { d.readable.Broadcast() }

// await waits until ready holds. The caller holds the lock.
func (d *descriptor) await(ready func() bool) error {
	for {
		switch {
		case d.closed:
			return net.ErrClosed
		case d.p.frozen():
		case !d.deadline.IsZero() && !time.Now().Before(d.deadline):
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		}
		d.readable.Wait()
	}
}

func (d *descriptor) Close() error {
	d.p.net.mu.Lock()
	defer d.p.net.mu.Unlock()
	if d.closed {
		return net.ErrClosed
	}
	d.socket.close()
	return nil
}

func (d *descriptor) SetReadDeadline(t time.Time) error {
	d.p.net.mu.Lock()
	defer d.p.net.mu.Unlock()
	d.deadline = t
	switch {
	case d.closed:
		return net.ErrClosed
	case t.IsZero():
	case d.timer != nil:
		d.timer.Reset(time.Until(t))
	default:
		d.timer = time.AfterFunc(time.Until(t), func() {
			d.p.net.mu.Lock()
			defer d.p.net.mu.Unlock()
			d.readable.Broadcast()
		})
	}
	return nil
}

func (d *descriptor) SetDeadline(t time.Time) error { return d.SetReadDeadline(t) }

// SetWriteDeadline has nothing to do: no write waits.
func (d *descriptor) SetWriteDeadline(time.Time) error { return nil }

// noFD is the syscall.RawConn of a socket that the kernel does not know.
type noFD struct{}

func (noFD) Control(func(uintptr)) error    { return errors.ErrUnsupported }
func (noFD) Read(func(uintptr) bool) error  { return errors.ErrUnsupported }
func (noFD) Write(func(uintptr) bool) error { return errors.ErrUnsupported }
