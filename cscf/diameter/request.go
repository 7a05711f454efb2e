package diameter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// reconnectGrace is how long requests wait for a peer that has just gone down.
	// In a longer outage they fail at once.
	reconnectGrace = 2 * time.Second
	// maxAttempts bounds the connections that one request can bring down.
	maxAttempts = 4
	// A peer drops what comes before its first watchdogs on a reopened connection (RFC 3539
	// §3.4.1). For reopenPeriod, a request is therefore sent again after reopenTimeout.
	reopenPeriod  = time.Second
	reopenTimeout = 400 * time.Millisecond
)

// ErrNoPeer means that no peer is up that could take a request.
var ErrNoPeer = errors.New("no peer is up")

// Request sends a request to the first of the peers that is up, and returns the
// answer. If that peer fails, is too busy or cannot deliver, the request goes to the
// next one (RFC 6733 §5.5.4). Request chooses the identifiers. An empty Destination-Realm
// becomes the realm in the peer's CEA, or behind a relay our own.
func (n *Node) Request(ctx context.Context, peers []string, request *Message) (*Message, error) {
	m := *request
	m.EndToEnd = n.identifier.Add(1)
	if headerSize+m.maxSize() > MaxSize {
		return nil, fmt.Errorf("send %s: %w", m.Name(), &Error{Result: InvalidMessageLength})
	}
	var (
		tried   []*conn
		refusal *Message
		failure = ErrNoPeer
	)
	for len(tried) < maxAttempts && ctx.Err() == nil {
		c := n.awaitConn(ctx, peers, tried)
		if c == nil {
			break
		}
		tried = append(tried, c)
		m.AVPs = c.withOwnHost(WithDefaultRealm(request.AVPs, c.serverRealm()))
		c.peer.sent.Add(1)
		switch answer, err := n.attempt(ctx, c, &m); {
		case err != nil:
			c.peer.unanswered.Add(1)
			m.Flags |= FlagRetransmitted
			failure = fmt.Errorf("peer %s: %w", c.peer.Host, err)
		case answer.Result() == TooBusy || answer.Result() == UnableToDeliver:
			refusal = answer
		default:
			return answer, nil
		}
	}
	if refusal != nil {
		return refusal, nil
	}
	return nil, fmt.Errorf("send %s: %w", m.Name(), failure)
}

// Realm returns the Origin-Realm in the CEA of the peer that Request would try first, and
// waits for a connection as that does.
func (n *Node) Realm(ctx context.Context, peers []string) (string, error) {
	c := n.awaitConn(ctx, peers, nil)
	if c == nil {
		return "", ErrNoPeer
	}
	return c.realm, nil
}

// attempt sends a request on one connection.
func (n *Node) attempt(ctx context.Context, c *conn, m *Message) (*Message, error) {
	for ; ; m.Flags |= FlagRetransmitted {
		m.HopByHop = n.identifier.Add(1)
		if time.Since(c.opened) >= reopenPeriod {
			return c.roundTrip(ctx, m)
		}
		brief, cancel := context.WithTimeout(ctx, reopenTimeout)
		answer, err := c.roundTrip(brief, m)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return answer, err
		}
	}
}

// awaitConn returns the next connection to try, or nil.
func (n *Node) awaitConn(ctx context.Context, peers []string, tried []*conn) *conn {
	for {
		c, grace, changed := n.selectConn(peers, tried)
		if c != nil || grace <= 0 {
			return c
		}
		select {
		case <-changed:
		case <-time.After(grace):
		case <-ctx.Done():
			return nil
		}
	}
}

// selectConn returns a connection, or else how long to wait for one.
func (n *Node) selectConn(peers []string, tried []*conn) (c *conn, grace time.Duration, changed <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, host := range peers {
		switch p := n.peer(host); {
		case p == nil:
		case p.state == Up && !slices.Contains(tried, p.conn):
			return p.conn, 0, nil
		case p.state == Down:
			grace = max(grace, reconnectGrace-time.Since(p.since))
		}
	}
	return nil, grace, n.changed
}
