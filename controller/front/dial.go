package front

import (
	"context"
	"net"
	"net/netip"
	"time"

	"bellwether/controller/front/stale"
	"bellwether/controller/front/trunktls"
	"bellwether/controller/link"
	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
)

// toStream sends a frame of a worker over a connection.
//
// Connections are reused as RFC 3261 §18 has it: what belongs to a connection
// goes over that one, and what is for an address over one that leads exactly
// there. The alias of RFC 5923, which would lead requests for one address over
// a connection from another, is for peers that TLS has authenticated, and not
// followed here.
func (f *Front) toStream(l *listener, frame *link.SIP) {
	request := !isResponse(frame.Raw)
	from := sender{}
	if request {
		from = sender{frame.From, frame.Flow}
	}
	transport, remote := frame.Flow.Transport, frame.Flow.Remote
	if frame.Flow.Conn != 0 || transport.WebSocket() {
		// The connection of another node has broken when its address came here.
		if s := f.streams.get(frame.Flow.Conn); s != nil && frame.Flow.Node == f.node && s.send(frame.Raw, from) {
			return
		}
		f.CheckConnections(frame.From, stale.Waiting, frame.Flow)
		if request || transport.WebSocket() {
			f.undeliverable(frame, NoStream)
			return
		}
		f.tellGone(frame.From, frame.Flow) // the worker may know another way
		// RFC 3261 §18.2.2: the address that the request came from, which
		// received shows where sent-by does not, and the port of sent-by.
		m, err := sipmsg.Parse(frame.Raw)
		if err != nil {
			f.count.drop(Unsendable)
			return
		}
		via, _ := m.TopVia()
		remote = netip.AddrPortFrom(remote.Addr(), sentPort(via))
		if via.Port == 0 {
			remote = transport.At(remote)
		}
	}
	var identities []trunktls.Identity
	if transport == sipmsg.TLS {
		// Only trunks are dialled: a phone has no certificate to be known by.
		if identities = trunktls.At(f.cluster.State(), remote); identities == nil {
			f.undeliverable(frame, NoStream)
			return
		}
	}
	switch s := f.streams.to(streamAddr{entry: l.id, transport: transport, remote: remote}); {
	case s == nil:
	case !s.proves(identities): // the trunk has changed; the end of this connection must not fail the next one's requests
		s.mu.Lock()
		s.asker = sender{}
		s.mu.Unlock()
	case s.send(frame.Raw, from):
		return
	}
	if cause, ok := f.takes(); !ok {
		f.undeliverable(frame, cause)
		return
	}
	s := &stream{front: f, at: l, transport: transport, remote: remote, identities: identities, dialled: true}
	if !f.dial(s, queued{raw: frame.Raw, from: from}) {
		f.undeliverable(frame, NoStream)
	}
}

// isResponse reports whether a message of a worker is a response.
func isResponse(raw []byte) bool { return len(raw) > 4 && string(raw[:4]) == "SIP/" }

// undeliverable counts a frame that cannot be sent over TCP. A request's
// sender is told.
func (f *Front) undeliverable(frame *link.SIP, cause Cause) {
	f.count.drop(cause)
	if !isResponse(frame.Raw) {
		f.tellGone(frame.From, frame.Flow)
	}
}

// dial opens the connection of a new stream, from the entry's own address,
// and sends q over it; false if that may not be tried.
func (f *Front) dial(s *stream, q queued) bool {
	remote := s.remote
	if f.places.at(entryOf(sipmsg.Flow{Transport: s.transport, Local: remote})) != nil || s.at.reachable(remote) != nil {
		return false
	}
	if !f.streams.dialTo(remote.Addr()) {
		return false
	}
	limit := f.streams.Dial
	if q.fallback != nil {
		limit = handsetDial
	}
	ctx, cancel := context.WithTimeout(f.ctx, limit)
	s.cancel = cancel
	s.active(time.Now())
	why, ok := f.take(s)
	if ok && s.enqueue(q) && f.start(func() { f.connect(ctx, s) }) {
		return true
	}
	cancel()
	f.streams.dialEnded(remote.Addr())
	if !ok {
		f.streams.ended[why].Add(1)
		return false
	}
	s.close(ByShutdown)
	f.cleanUp(s)
	return false
}

// dialTCP opens the connection of a stream.
func (f *Front) dialTCP(ctx context.Context, s *stream) (net.Conn, error) {
	if s.set != 0 {
		return f.protection.gateway().Dial(ctx, s.set)
	}
	d := net.Dialer{
		LocalAddr: &net.TCPAddr{IP: s.at.addr.Addr().AsSlice()},
		Control:   prepare(tune), KeepAliveConfig: keepAlives,
	}
	return f.machine.Dial(ctx, d, network("tcp", s.remote.Addr()), s.remote.String())
}

// connect opens the connection of a stream and serves it.
func (f *Front) connect(ctx context.Context, s *stream) {
	c, err := f.dialTCP(ctx, s)
	if err == nil && s.transport == sipmsg.TLS {
		if s.tls, err = trunktls.Handshake(ctx, c, s.identities, s.clientCertificate); err != nil {
			c.Close()
		}
	}
	f.streams.dialEnded(s.remote.Addr())
	if err != nil {
		f.connectFailed(s, err)
		s.close(DialFailed)
		s.cancel()
		f.cleanUp(s)
		return
	}
	f.streams.dialled.Add(1)
	nc := c.(machine.TCPConn)
	s.mu.Lock()
	s.cancel() // of the dial
	s.nc = nc
	begin := len(s.queue) > 0 && !s.ended
	s.writing = begin
	if s.ended {
		nc.Close()
	}
	s.mu.Unlock()
	if begin {
		s.begin()
	}
	f.serve(s, nc)
}
