package front

import (
	"errors"
	"net"
	"os"
	"strings"
	"time"

	"bellwether/controller/front/websocket"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// queued is a message that waits to be sent.
type queued struct {
	raw     []byte
	from    sender
	framing int // leading bytes of raw that are not SIP

	fallback func(dialFailed bool) // sends it by UDP if the connection ends first; may be nil
}

// entrySize is about what a place in a growing queue takes, in bytes: far more than a pong has.
const entrySize = 256

// size is what counts against the limits of the queues.
func (q queued) size() int { return max(len(q.raw), entrySize) }

// sender is to be told if its request cannot be sent.
type sender struct {
	group state.GroupID // 0: nobody
	flow  sipmsg.Flow   // as it gave it; a connection may be made for it by another node than it thought
}

// send queues raw, which must not change any more; from is told if it cannot
// be sent after all. It reports whether it was queued.
func (s *stream) send(raw []byte, from sender) bool {
	if s.transport.WebSocket() {
		frame := websocket.AppendMessage(nil, raw)
		return s.enqueue(queued{raw: frame, from: from, framing: len(frame) - len(raw)})
	}
	return s.enqueue(queued{raw: raw, from: from})
}

// enqueue is send for bytes that need no further framing.
func (s *stream) enqueue(q queued) bool {
	f, size, from := s.front, q.size(), q.from
	s.mu.Lock()
	if s.ended || s.finishing {
		s.mu.Unlock()
		return false
	}
	if s.bytes+size > maxStreamQueue || f.streams.queued.Load()+int64(size) > maxQueued {
		s.mu.Unlock()
		f.count.drop(SocketFull)
		s.close(QueueFull)
		return false
	}
	s.queue = append(s.queue, q)
	s.keepUnconfirmed(q)
	if s.dialled && from.group != 0 {
		s.asker = from
		s.asker.flow.Node = strings.Clone(from.flow.Node) // it outlives the frame's buffer
	}
	s.bytes += size
	f.streams.queued.Add(int64(size))
	begin := !s.writing && s.nc != nil
	s.writing = s.writing || begin
	s.mu.Unlock()
	if begin {
		s.begin()
	}
	return true
}

// begin starts a writer; writing is set.
func (s *stream) begin() {
	if !s.front.start(s.write) {
		s.mu.Lock()
		s.writing = false
		s.mu.Unlock()
	}
}

// finish lets what is queued leave and ends the sending side then.
func (s *stream) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finishing = true
	if !s.writing && !s.ended {
		_ = s.nc.CloseWrite() // the reader notices
	}
}

// write sends what is queued, until nothing is.
func (s *stream) write() {
	f := s.front
	var bufs net.Buffers
	for {
		f.await(s) // one that ended is found out below
		s.mu.Lock()
		batch, size := s.queue, 0
		s.queue = nil
		if len(batch) == 0 || s.ended {
			s.queue = batch
			f.streams.queued.Add(-int64(s.bytes))
			s.bytes = 0
			s.writing = false
			if s.finishing && !s.ended {
				_ = s.nc.CloseWrite() // the reader notices
			}
			s.mu.Unlock()
			f.undelivered(s.rest(), false)
			return
		}
		s.mu.Unlock()
		bufs = bufs[:0]
		for _, q := range batch {
			bufs = append(bufs, q.raw)
			size += q.size()
			s.captureSent(q.raw[q.framing:])
		}
		_ = s.nc.SetWriteDeadline(time.Now().Add(f.streams.Stall)) // a closed connection fails at the write
		out, to := bufs, net.Conn(s.nc)
		if s.tls != nil {
			to = s.tls
		}
		_, err := out.WriteTo(to)
		_ = s.nc.SetWriteDeadline(time.Time{}) // see readTLS
		if err != nil {
			f.count.drop(SendFailed)
			why := ByPeer
			if errors.Is(err, os.ErrDeadlineExceeded) {
				why = NotReading
			}
			if why != ByPeer || !s.mayBeRefused() {
				s.close(why)
			}
		} else {
			f.count.sent.Add(uint64(len(batch)))
			s.active(time.Now())
		}
		clear(bufs)
		f.streams.queued.Add(-int64(size))
		s.mu.Lock()
		s.bytes -= size
		s.mu.Unlock()
	}
}

// rest takes what will not be sent any more.
func (s *stream) rest() []queued {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		return nil
	}
	left := s.queue
	s.queue = nil
	return left
}
