package front

import (
	"bytes"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"bellwether/controller/link"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
)

const (
	maxRequestOverUDP = 1300        // bytes (RFC 3261 §18.1.1)
	handsetDial       = time.Second // some handsets never answer a SYN
	maxUDPOnly        = 1 << 16     // flows
	maxRemembered     = 16          // requests of one connection
)

// sentRequest identifies a request by hashes.
type sentRequest struct{ branch, method uint64 }

// toHandset sends a frame whose flow mixes transports. A response takes the transport of its
// request. A large request goes by TCP, and so do its CANCEL and ACK; its retransmissions leave
// only over a new connection. UDP is the fallback.
func (f *Front) toHandset(l *listener, frame *link.SIP) {
	flow := frame.Flow
	flow.Node = f.node
	id := ipsec.IDOf(flow)
	m, err := sipmsg.Parse(frame.Raw)
	if installed, _ := f.protected(id); err != nil || id != 0 && installed != flow {
		f.count.drop(Unsendable)
		return
	}
	key := streamAddr{entry: l.id, transport: sipmsg.TCP, remote: flow.Remote, set: id}
	s := f.streams.to(key)
	via, _ := m.TopVia()
	request := sentRequest{maphash.String(f.seed, via.Branch()), maphash.String(f.seed, m.Method())}
	var raw []byte
	switch related, repeated := s.hasSent(request); {
	case !m.IsRequest() && id != 0 && viaTCP(m):
		f.pending.answered(frame)
		raw, key.inbound = bytes.Clone(frame.Raw), true
		if in := f.streams.to(key); in != nil && in.send(raw, sender{}) {
			return
		}
	case repeated && m.Method() != "ACK":
		return
	case m.IsRequest() && (related || len(frame.Raw) > maxRequestOverUDP || wantsTCP(m)):
		via.Transport = sipmsg.TCP.String()
		m.ReplaceTop(sipmsg.ViaHeader, via.String())
		raw = m.Append(nil)
	default:
		f.sendUDP(l, flow, frame.Raw)
		return
	}

	k, _ := f.flowKey(flow)
	datagram := bytes.Clone(frame.Raw)
	q := queued{raw: raw, fallback: func(dialFailed bool) {
		if now := time.Now(); dialFailed {
			f.udpOnly.put(k, 0, now, now.Add(inviteKept))
		}
		f.sendUDP(l, flow, datagram)
	}}
	if s == nil || !s.enqueue(q) {
		s = &stream{front: f, at: l, transport: sipmsg.TCP, remote: flow.Remote, set: id, dialled: true}
		_, speaks := f.takes()
		if _, udpOnly := f.udpOnly.get(k, time.Now(), time.Time{}); udpOnly || !speaks || !f.dial(s, q) {
			q.fallback(false)
			return
		}
	}
	if m.IsRequest() {
		s.noteSent(request)
	}
}

// viaTCP reports whether the top Via names TCP.
func viaTCP(m *sipmsg.Message) bool {
	via, _ := m.TopVia()
	return strings.EqualFold(via.Transport, "TCP")
}

func wantsTCP(m *sipmsg.Message) bool {
	uri, _ := sipmsg.ParseURI(m.RequestURI())
	transport, _ := uri.Params.Value("transport")
	return strings.EqualFold(transport, "tcp")
}

// sendUDP sends a datagram to a handset, in ESP if the flow is protected.
func (f *Front) sendUDP(l *listener, flow sipmsg.Flow, raw []byte) bool {
	if cause, ok := f.takes(); !ok {
		f.count.drop(cause)
		return false
	}
	f.capture(sipmsg.UDP, flow.Local, flow.Remote, raw)
	if !flow.Protected() {
		return f.send(l.toward(flow.Remote), raw, flow.Remote)
	}
	if f.protection.gateway().Send(ipsec.IDOf(flow), raw) != nil {
		f.count.drop(SendFailed)
		return false
	}
	f.count.sent.Add(1)
	return true
}

// hasSent reports whether a connection, which may be nil, has carried a request of the same
// branch, and whether that very request.
func (s *stream) hasSent(r sentRequest) (related, repeated bool) {
	if s == nil {
		return false, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.requests, func(o sentRequest) bool { return o.branch == r.branch }), slices.Contains(s.requests, r)
}

func (s *stream) noteSent(r sentRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests[max(0, len(s.requests)+1-maxRemembered):], r)
}
