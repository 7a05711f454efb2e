package diameter

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"
)

// A request in progress costs its size and a goroutine. A connection that exceeds
// maxHandling bytes, about 1,000 requests, gets DIAMETER_TOO_BUSY.
const (
	handlerCost = 16 << 10
	maxHandling = 16 << 20
)

// receive reads messages until the connection fails. Handlers get ctx, which outlasts
// the connection: the peer may fetch an answer over its next one.
func (c *conn) receive(ctx context.Context) error {
	n := c.node
	for c.ctx.Err() == nil { // answers on a closed connection hold no sender back
		frame, err := readFrame(c.r, MaxSize)
		if errors.Is(err, io.EOF) {
			return errDisconnected
		} else if err != nil {
			return err
		}
		select {
		case c.heard <- struct{}{}:
		default:
		}
		m, fault := parse(frame)
		if fault == nil && m.IsRequest() {
			fault = n.admit(c.peer, m)
		}
		switch {
		case fault != nil:
			c.refuse(m, fault)
			if fault.Result == UnsupportedVersion || fault.Result == InvalidMessageLength { // the framing is lost
				return c.linger(fault)
			}
		case !m.IsRequest():
			c.complete(m.HopByHop, outcome{answer: m})
		case m.Command == CapabilitiesExchange:
			c.send(c.own.Answer(m, Success, n.capabilities(c.socket)...).Encode())
		case m.Command == DeviceWatchdog:
			c.send(c.own.Answer(m, Success).Encode())
		case m.Command == DisconnectPeer:
			c.send(c.own.Answer(m, Success).Encode())
			return c.linger(errDisconnected)
		default:
			c.handle(ctx, m, int64(handlerCost+len(frame)))
		}
	}
	return context.Cause(c.ctx)
}

// admit decides whether a well-formed request is for this node (RFC 6733 §6.1.4).
func (n *Node) admit(p *peer, m *Message) *Error {
	switch {
	case m.Command == CapabilitiesExchange || m.Command == DeviceWatchdog || m.Command == DisconnectPeer:
		return nil
	case m.Application != n.cfg.Application:
		return &Error{Result: ApplicationUnsupported}
	case !slices.Contains(p.Commands, m.Command):
		return &Error{Result: CommandUnsupported}
	}
	for _, attr := range append([]Attribute{SessionID, OriginHost, OriginRealm, DestinationRealm}, commands[m.Command].required...) {
		if !m.Has(attr) {
			return &Error{MissingAVP, attr}
		}
	}
	switch {
	case m.Has(DestinationHost) && n.answersTo(m.Text(DestinationHost)): // Open5GS adds its own realm
	case !strings.EqualFold(m.Text(DestinationRealm), n.cfg.Realm):
		return &Error{Result: RealmNotServed}
	case m.Has(DestinationHost):
		return &Error{Result: UnableToDeliver}
	}
	return nil
}

func (c *conn) refuse(m *Message, fault *Error) {
	c.peer.invalid.Add(1)
	if m.IsRequest() {
		c.send(c.own.Answer(m, fault.Result, fault.failedAVP()...).Encode())
	} else {
		c.complete(m.HopByHop, outcome{err: fault})
	}
}

func (c *conn) handle(ctx context.Context, m *Message, cost int64) {
	n := c.node
	c.peer.received.Add(1)
	if c.handling.Load()+cost > maxHandling {
		c.send(c.own.Answer(m, TooBusy).Encode())
		return
	}
	c.handling.Add(cost)
	c.wg.Go(func() {
		defer c.handling.Add(-cost)
		answer := n.duplicates.Answer(m, func() *Message {
			answer := *n.cfg.Handle(ctx, c.peer.Host, m)
			answer.AVPs = c.withOwnHost(answer.AVPs)
			return &answer
		})
		if len(answer) > MaxSize {
			answer = c.own.Answer(m, UnableToComply).Encode()
		}
		c.send(answer)
	})
}

// linger takes the connection out of use, and gives its last answer time to leave.
func (c *conn) linger(cause error) error {
	c.node.setState(c.peer, c, Down, cause.Error())
	c.failPending(cause)
	_ = c.socket.SetReadDeadline(time.Now().Add(closeTimeout))
	_, _ = io.Copy(io.Discard, c.r)
	return cause
}
