package fastpath

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
)

// reportAfter is how many bytes of datagrams are read, at most, before they are reported.
const reportAfter = 256 << 10

// socket is the worker process's socket at an entry.
type socket struct {
	w       *Worker
	front   *link.Conn
	addr    netip.AddrPort
	conn    machine.UDPConn
	until   atomic.Int64 // end of the grant, on Config.Clock
	steered bool         // belongs to Worker.Run
	sent    atomic.Uint64
	senders senders

	reading    chan struct{} // a lock for the rest, which may be held during a renewal
	unreported []Datagram
	bytes      int
	lost       uint64
}

// open adds a socket; nil if that fails, which leaves the traffic to the front.
func (w *Worker) open(front *link.Conn, addr netip.AddrPort) *socket {
	conn, err := w.cfg.Listen(addr)
	if err != nil {
		return nil
	}
	raw, _ := conn.SyscallConn() // fails for nil only
	s := &socket{w: w, front: front, addr: addr, conn: conn, senders: senders{conn: raw}, reading: make(chan struct{}, 1)}
	w.sockets.Store(new(append(slices.Clone(*w.sockets.Load()), s)))
	go s.read(raw)
	return s
}

func (s *socket) close() { _ = s.conn.Close() }

func (s *socket) grant(e Entry, until time.Duration) {
	if s.steered = e.Steered; !e.Send {
		until = min(time.Duration(s.until.Load()), s.w.cfg.Clock())
	}
	s.until.Store(int64(until))
}

func (s *socket) granted() bool { return int64(s.w.cfg.Clock()) < s.until.Load() }

// stale reports whether the grant ended long ago. A datagram that still waits then was
// retransmitted to the front, and its transaction may be over.
func (s *socket) stale() bool { return int64(s.w.cfg.Clock()-idleAfter) > s.until.Load() }

func (s *socket) send(raw []byte, to netip.AddrPort) bool {
	if !s.granted() || !s.senders.send(wire.Datagram{Bytes: raw, Peer: to}) {
		return false
	}
	s.sent.Add(1)
	return true
}

// read takes datagrams until the socket is closed.
func (s *socket) read(raw syscall.RawConn) {
	for in := wire.NewReader(raw); ; {
		batch, err := in.Read()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		s.reading <- struct{}{}
		s.handle(batch)
		<-s.reading
	}
}

func (s *socket) handle(batch []wire.Datagram) {
	granted, returned := s.granted(), false
	if !granted {
		if s.stale() {
			return
		}
		for shard := range s.w.slow { // the datagrams are not parsed, so their shards are unknown
			s.w.Slow(shard)
		}
	}
	for _, d := range batch {
		s.w.note(d.Bytes)
		entry, initial := Datagram{From: d.Peer}, false
		if granted {
			entry.Group, initial = s.w.cfg.Take(d.Bytes, s.addr, d.Peer)
		}
		if entry.Group == 0 || initial {
			entry.Raw = bytes.Clone(d.Bytes)
		}
		s.unreported, s.bytes = append(s.unreported, entry), s.bytes+len(d.Bytes)
		returned = returned || entry.Group == 0
	}
	if returned || s.bytes >= reportAfter {
		s.report()
	}
}

// report sends a Report, unless the link is crowded: a flood must leave room for responses.
func (s *socket) report() {
	r := Report{Addr: s.addr, Sent: s.sent.Swap(0), Lost: s.lost, Datagrams: s.unreported}
	if r.Sent+r.Lost == 0 && len(r.Datagrams) == 0 {
		return
	}
	if s.front.Fill() < link.Crowded && s.front.Notify(ReportMethod, rpc.Encode(r)) == nil {
		s.lost = 0
	} else {
		s.sent.Add(r.Sent)
		for _, d := range r.Datagrams {
			if d.Group == 0 {
				s.lost++
			}
		}
	}
	s.unreported, s.bytes = slices.Delete(s.unreported, 0, len(s.unreported)), 0
}
