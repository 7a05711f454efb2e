package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/handshake"
	"bellwether/controller/front/stale"
	"bellwether/controller/front/trunktls"
	"bellwether/controller/front/websocket"
	"bellwether/controller/link"
	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
)

const (
	readBytes   = 16 << 10         // what one read may bring; a buffer of that size only exists while there is something to read
	lingerFor   = time.Second      // how long a connection is read on after its last answer, so that the peer gets it
	lingerBytes = 1 << 20          // and how much of it
	unacked     = 32 * time.Second // after that much silence to what was sent the kernel gives up; 64·T1
	sendBuffer  = 128 << 10        // kernel's, of a connection

	waitWorker = 3 * time.Second // how long a message waits for a worker that is not there just now
	askAgain   = 20 * time.Millisecond
)

// listenTCP opens the accepting socket of an entry. Connections inherit its
// options.
func (f *Front) listenTCP(addr netip.AddrPort) (net.Listener, error) {
	lc := net.ListenConfig{Control: prepare(tune), KeepAliveConfig: keepAlives}
	return f.machine.Listen(lc, network("tcp", addr.Addr()), addr.String())
}

// keepAlives find peers that went without a word, at a rate that a phone's
// battery bears.
var keepAlives = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Minute, Interval: 30 * time.Second, Count: 4}

func tune(fd int) error {
	// A peer that does not read keeps little of the kernel's memory.
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, sendBuffer); err != nil {
		return err
	}
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(unacked.Milliseconds()))
}

// stream is a TCP connection. A goroutine reads it as long as it lasts;
// another one writes while there is something to write.
type stream struct {
	front     *Front
	at        *listener
	transport sipmsg.Transport
	remote    netip.AddrPort
	id        uint64    // its flow's Conn
	set       ipsec.ID  // that protects it; 0: none
	tls       *tls.Conn // over nc; nil: plain TCP
	dialled   bool
	expected  bool               // its peer had a connection that the cluster has lost
	cancel    context.CancelFunc // ends the dial; nil for one that was accepted

	identities []trunktls.Identity // that the server of a dialled TLS connection must prove
	refusal    error               // of the node's certificate, on the connection before this one
	kept       atomic.Bool         // as a trunk's; written with streams.mu held

	last  atomic.Int64 // when the last message came or went, Unix milliseconds
	bound atomic.Int64 // until when it is a registered phone's, Unix milliseconds

	prev, next *stream // among the unbound ones; guarded by streams.mu, nil for a bound one
	announced  bool    // to the other fronts; guarded by streams.mu

	mu        sync.Mutex // guards the rest
	nc        machine.TCPConn
	queue     []queued
	bytes     int    // in queue, and in the hands of the writer
	asker     sender // of the last request sent over one that was dialled
	writing   bool
	finishing bool
	ended     bool

	// unconfirmed is what was queued, for as long as the server may refuse the node's certificate.
	unconfirmed []queued

	setups   map[uint64]time.Time // see noteSetup: by hash of the Call-ID, until when each counts
	requests []sentRequest        // the last ones to a handset
}

func (s *stream) active(now time.Time) { s.last.Store(millis(now)) }

// accept takes connections at an entry until it is closed.
func (f *Front) accept(l *listener, port net.Listener, t sipmsg.Transport) {
	for {
		c, err := port.Accept()
		if err != nil {
			if f.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			// Out of file descriptors, most likely.
			f.log.Error("accept a SIP connection", "addr", l.addr, "err", err)
			select {
			case <-f.ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			continue
		}
		nc := c.(machine.TCPConn)
		remote := nc.RemoteAddr().(*net.TCPAddr).AddrPort()
		s := &stream{front: f, at: l, transport: t, remote: netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port()), nc: nc}
		if t.Secure() {
			s.tls = handshake.Server(nc, f.tls)
		}
		f.admit(s, nc)
	}
}

// admit serves a connection that was accepted, or closes it.
func (f *Front) admit(s *stream, nc machine.TCPConn) {
	s.expected = f.reconnects.expected(s.remote.Addr())
	if s.tls == nil {
		f.noteRefusedTrunk(s.flow(), errTrunkWithoutTLS)
	}
	why, ok := Refused, (s.tls != nil || !f.trunk(s.remote.Addr())) && f.mayConnect(s.flow(), s.expected, time.Now())
	if ok {
		why, ok = f.take(s)
	}
	if !ok {
		f.streams.ended[why].Add(1)
		_ = nc.SetLinger(0) // it goes without leaving anything behind in the kernel
		nc.Close()
		return
	}
	f.streams.accepted.Add(1)
	if !f.start(func() { f.serve(s, nc) }) {
		f.streams.remove(s)
		nc.Close()
	}
	if s.expected && f.streams.halfFull(s.remote.Addr()) || !s.expected && time.Since(s.at.opened) < pacedAfterOpen {
		f.paceAccept()
	}
}

// take gives a connection its place in the table.
func (f *Front) take(s *stream) (Ending, bool) {
	evicted, why, ok := f.streams.add(s)
	if evicted != nil {
		evicted.close(Evicted)
	}
	if ok && f.ofTrunk(s.flow()) {
		f.streams.keep(s, true)
	}
	return why, ok
}

// over reports whether the connection has ended.
func (s *stream) over() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended
}

// wake makes the reader ask when the connection ends.
func (s *stream) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nc != nil {
		_ = s.nc.SetReadDeadline(time.Now()) // a closed connection fails at the read
	}
}

// reset makes a close tell the peer at once, whatever it has not read yet.
func (s *stream) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nc != nil {
		_ = s.nc.SetLinger(0) // a closed connection needs none
	}
}

// close ends a connection at once; its reader cleans up.
func (s *stream) close(why Ending) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	s.ended = true
	s.front.streams.ended[why].Add(1)
	if s.cancel != nil {
		s.cancel()
	}
	if s.nc != nil {
		s.nc.Close()
	}
}

// reading is what a connection needs only while there is something to read.
type reading struct {
	receiver
	buf [readBytes]byte
}

// serve reads a connection until it ends.
func (f *Front) serve(s *stream, nc machine.TCPConn) {
	in := inbound{stream: s, nc: nc, began: time.Now(), first: !s.dialled && s.set == 0}
	if s.set != 0 {
		f.keepProtected(s, nc)
	} else {
		f.streams.enrol(s)
	}
	if s.transport.WebSocket() {
		in.ws = new(websocket.Server)
	}
	s.active(in.began)
	why := in.read()
	s.close(why)
	f.streams.held.Add(-int64(in.held))
	f.cleanUp(s)
}

// cleanUp makes an ended connection forgotten and tells whom it concerns.
func (f *Front) cleanUp(s *stream) {
	f.streams.remove(s)
	s.mu.Lock()
	left, dialFailed := s.queue, s.nc == nil
	s.queue = nil
	// One that was dialled is nobody's flow: who sent a request over it waits
	// for the answer all the same.
	if s.asker.group != 0 {
		left = append(left, queued{from: s.asker})
	}
	if !s.writing {
		f.streams.queued.Add(-int64(s.bytes))
		s.bytes = 0
	}
	s.mu.Unlock()
	if f.ctx.Err() != nil {
		return // whoever could be told loses the front itself
	}
	f.undelivered(left, dialFailed)
	if k, ok := f.flowKey(s.flow()); ok {
		for _, t := range []*table[flowKey]{&f.flows, &f.shared} {
			if g, ok := t.get(k, time.Now(), time.Time{}); ok {
				t.remove(k)
				f.tellGone(g, s.flow())
				f.CheckConnections(g, stale.Idle, s.flow()) // its reset may not have left
			}
		}
		f.claims.remove(k)
	}
}

// inbound is the reading side of a connection.
type inbound struct {
	*stream
	nc     machine.TCPConn
	framer sipmsg.Framer
	ws     *websocket.Server // in place of framer; nil for TCP and TLS
	held   int               // of framer, as counted in streams.held
	began  time.Time         // of the message that is incomplete, or of waiting for the first one
	first  bool              // no message came yet
	inside bool              // a message has begun
	armed  bool              // for the time between messages
	turn   bool              // it is worked on
}

// read reads until the connection ends, and says why.
func (in *inbound) read() Ending {
	if in.tls != nil {
		return in.readTLS(in.tls)
	}
	f := in.front
	rc, err := in.nc.SyscallConn()
	if err != nil {
		return ByPeer
	}
	var r *reading
	var n int
	var failed error
	// Waiting for bytes, or for a turn, takes no buffer: it is taken when they are
	// there. A turn is not waited for while the descriptor is held.
	deaf := false
	take := func(fd uintptr) bool {
		if _, ok := f.takes(); !ok {
			deaf = true
			return true
		}
		if !in.turn {
			select {
			case f.streams.turns <- struct{}{}:
				in.turn = true
			default:
				return true
			}
		}
		r = f.streams.reads.Get().(*reading)
		for {
			n, failed = wire.TryRead(rc, fd, r.buf[:])
			if failed != unix.EINTR {
				break
			}
		}
		if failed == unix.EAGAIN {
			f.streams.reads.Put(r)
			r = nil
			in.pass()
			return false
		}
		return true
	}
	defer in.pass()
	in.arm(time.Now())
	for {
		err := rc.Read(take)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			if why, over := in.overdue(time.Now()); over {
				return why
			}
			continue
		}
		if err != nil {
			return ByPeer
		}
		if deaf {
			deaf = false
			in.pass()
			if !f.await(in.stream) {
				return ByShutdown
			}
			continue
		}
		if !in.turn {
			in.wait()
			continue
		}
		if failed != nil || n <= 0 {
			f.streams.reads.Put(r)
			return ByPeer
		}
		why, over := in.messages(r, r.buf[:n])
		f.streams.reads.Put(r)
		if over {
			return why
		}
		in.pass()
	}
}

// wait waits for a turn, see streams.
func (in *inbound) wait() {
	in.front.streams.turns <- struct{}{}
	in.turn = true
}

// pass ends the turn, if there is one.
func (in *inbound) pass() {
	if in.turn {
		in.turn = false
		<-in.front.streams.turns
	}
}

// messages handles what was read; over: the connection ends.
func (in *inbound) messages(r *reading, data []byte) (why Ending, over bool) {
	f := in.front
	r.Front, r.at, r.stream, r.socket = f, in.at, in.stream, nil
	var held int
	if in.ws != nil {
		why, over = in.webSocketMessages(r, data)
		held = in.ws.Held()
	} else {
		why, over = in.streamMessages(r, data)
		held = in.framer.Held()
	}
	if over {
		return why, true
	}
	if held != in.held {
		all := f.streams.held.Add(int64(held - in.held))
		grown := held > in.held
		in.held = held
		if grown && all > maxHeld {
			return HeldFull, true
		}
	}
	if in.inside || !in.armed {
		in.arm(time.Now())
	}
	return 0, false
}

// setInside notes whether a message is incomplete, and since when.
func (in *inbound) setInside(inside bool) {
	if inside && !in.inside && !in.first {
		in.began = time.Now()
	}
	in.inside = inside
}

// streamMessages handles the messages and pings that data completes.
func (in *inbound) streamMessages(r *reading, data []byte) (why Ending, over bool) {
	in.framer.Push(data)
	f, pings := in.front, 0
	for unit := sipmsg.Ping; unit == sipmsg.Ping || unit == sipmsg.Whole; {
		var raw []byte
		var err error
		unit, raw, err = in.framer.Next()
		if err != nil {
			return in.unframed(r, err.(*sipmsg.FrameError)), true
		}
		switch unit {
		case sipmsg.Ping:
			f.count.keepAlives.Add(1)
			pings++
		case sipmsg.Whole:
			in.message(r, raw)
		case sipmsg.Waiting:
			in.setInside(true)
		}
	}
	for ; pings > 0; pings -= len(pongs) / 2 {
		// RFC 5626 §4.4.1: one CRLF for each ping.
		in.send(pongs[:2*min(pings, len(pongs)/2)], sender{})
	}
	return 0, false
}

var pongs = bytes.Repeat([]byte("\r\n"), 4096)

// message handles one message.
func (in *inbound) message(r *reading, raw []byte) {
	r.count.received.Add(1)
	in.first, in.inside = false, false
	r.refresh()
	flow := in.flow()
	r.from = r.source(flow, r.now)
	switch v := r.guard.Admit(r.from, r.now); {
	case v == guard.Banned || v == guard.AutoBanned:
		in.close(Refused)
		return
	case !v.Passes():
		return
	}
	in.active(r.now)
	in.captureReceived(raw)
	if cause, ok := r.takes(); !ok { // since it was read
		in.pass()
		ok = r.await(in.stream)
		in.wait()
		if !ok {
			r.count.drop(cause)
			return
		}
		r.refresh()
	}
	if err := r.msg.Parse(raw); err != nil {
		r.malformed(err, flow)
		return
	}
	r.again = false
	l := r.message(raw, flow)
	if l.lost && l.passing() {
		l = in.insist(r, raw, flow, l)
	}
	r.finish(l, flow)
}

// insist tries again to hand over a message that nobody would repeat. Only so
// many connections wait at a time.
func (in *inbound) insist(r *reading, raw []byte, flow sipmsg.Flow, l loss) loss {
	select {
	case in.front.streams.patience <- struct{}{}:
	default:
		r.again, r.impatient = true, true
		l = r.message(raw, flow)
		r.impatient = false
		return l
	}
	defer func() { <-in.front.streams.patience }()
	in.pass()
	defer in.wait()
	tick := time.NewTicker(askAgain)
	defer tick.Stop()
	for until := r.now.Add(waitWorker); l.lost && l.passing() && r.now.Before(until) && !in.over(); {
		<-tick.C
		r.refresh()
		r.again = true
		l = r.message(raw, flow)
	}
	return l
}

// unframed answers what made the stream unreadable, if it can be answered.
func (in *inbound) unframed(r *reading, bad *sipmsg.FrameError) Ending {
	why := BadFraming
	if bad.Status == 513 {
		why = TooLarge
	}
	r.refresh()
	r.from = r.source(in.flow(), r.now)
	answered := false
	if r.guard.Charge(r.from, guard.Malformed, r.now) && bad.Status != 0 {
		in.captureReceived(bad.Head)
		_ = r.msg.Parse(bad.Head) // that it is wrong is known
		if answered = r.msg.Answerable(); answered {
			r.reply(bad.Status, bad.Reason, in.flow())
		}
	}
	if !answered {
		r.count.drop(Malformed)
		return why
	}
	in.linger(r)
	return why
}

// linger sends what is queued and reads on for a moment: closing a socket with unread
// bytes would take the last answer away from the peer.
func (in *inbound) linger(r *reading) {
	in.finish()
	in.pass()
	_ = in.nc.SetReadDeadline(time.Now().Add(lingerFor)) // a closed connection fails at the read
	for left := lingerBytes; left > 0; {
		n, err := in.nc.Read(r.buf[:])
		if err != nil {
			break
		}
		left -= n
	}
}

// arm sets the time at which overdue is asked next.
func (in *inbound) arm(now time.Time) {
	_, at := in.due(now)
	_ = in.nc.SetReadDeadline(at) // a closed connection fails at the read
	in.armed = !in.first && !in.inside
}

// due says when the connection ends, as things are, and why.
func (in *inbound) due(now time.Time) (Ending, time.Time) {
	t := &in.front.streams
	switch bound := fromMillis(in.bound.Load(), now); {
	case in.first:
		return Mute, in.began.Add(t.First)
	case in.inside:
		return SlowMessage, in.began.Add(t.Message)
	case in.kept.Load():
		return IdleUnbound, now.Add(t.Idle)
	case bound.After(now):
		return IdleUnbound, bound.Add(t.Idle)
	}
	return IdleUnbound, fromMillis(in.last.Load(), now).Add(t.Idle)
}

// overdue is asked when the time of arm is there.
func (in *inbound) overdue(now time.Time) (Ending, bool) {
	in.front.streams.keep(in.stream, in.front.ofTrunk(in.flow()))
	in.first = in.first && !in.kept.Load()
	in.front.streams.lapse(in.stream, now)
	why, at := in.due(now)
	if !at.After(now) {
		return why, true
	}
	in.arm(now)
	return 0, false
}

// unavailable takes a frame from the wire that waited, and cannot be served. A request
// that came over TCP is answered.
func (f *Front) unavailable(frame *link.SIP) {
	m, err := sipmsg.Parse(frame.Raw)
	if err != nil {
		return
	}
	f.backlog.Lost(m, frame.Flow)
	s := f.streams.get(frame.Flow.Conn)
	if s == nil || !frame.Flow.Transport.Reliable() || !m.Answerable() {
		return
	}
	resp, _, ok := f.answer(m, 503, "Service Unavailable", frame.Flow.Remote)
	if !ok {
		return
	}
	raw := resp.Append(nil)
	f.pending.answered(&link.SIP{Flow: frame.Flow, Raw: raw}) // no later server is to have it
	if s.send(raw, sender{}) {
		f.count.reply(503)
	}
}
