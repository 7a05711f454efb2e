package front

import (
	"bytes"
	"errors"
	"net/netip"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/websocket"
	"bellwether/controller/state"
)

// webSocketMessages is streamMessages for a WebSocket connection, on which each message
// carries one SIP message (RFC 7118 §5) or a keep-alive (§6).
func (in *inbound) webSocketMessages(r *reading, data []byte) (why Ending, over bool) {
	var answers []byte // collected, so that a run of pings takes one place in the queue
	in.ws.Push(data)
	for {
		raw, err := in.ws.Next()
		answers = append(answers, in.ws.Output()...)
		if raw != nil && len(bytes.TrimLeft(raw, "\r\n")) == 0 {
			in.front.count.keepAlives.Add(1)
			in.inside = false
			if string(raw) == "\r\n\r\n" {
				answers = websocket.AppendMessage(answers, pongs[:2])
			}
			continue
		}
		if err != nil {
			return in.endWebSocket(r, answers, err), true
		}
		in.sendControl(answers)
		answers = nil
		if raw == nil {
			in.setInside(in.ws.Incomplete())
			return 0, false
		}
		in.message(r, raw)
	}
}

// sendControl queues bytes that hold no SIP message.
func (s *stream) sendControl(b []byte) {
	if len(b) > 0 {
		s.enqueue(queued{raw: b, framing: len(b)})
	}
}

// endWebSocket sends the last answer of a connection, unless its source fails too often.
func (in *inbound) endWebSocket(r *reading, answer []byte, err error) Ending {
	why := BadFraming
	switch {
	case errors.Is(err, websocket.ErrClosed):
		why = ByPeer
	case errors.Is(err, websocket.ErrHandshake):
		why = Handshake
	case errors.Is(err, websocket.ErrTooLarge):
		why = TooLarge
	}
	r.refresh()
	if why == ByPeer || r.guard.Charge(r.source(in.flow(), r.now), guard.Malformed, r.now) {
		in.sendControl(answer)
		in.linger(r)
	}
	return why
}

// pEntry returns the listener that the WebSocket and protected ports at an address belong to, or nil.
func (p *places) pEntry(a netip.Addr) *listener {
	for _, l := range p.now.Load().entries[state.PCSCF.Entry()] {
		if l.addr.Addr() == a {
			return l
		}
	}
	return nil
}
