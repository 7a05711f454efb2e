package diameter

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"
)

const (
	handshakeTimeout = 3 * time.Second
	// The pause between two attempts (Tc) doubles from minPause to maxPause.
	minPause = 50 * time.Millisecond
	maxPause = 2 * time.Second
)

// Connect keeps a connection to each peer that has addresses, until ctx ends. It
// returns at once; wait returns when the connections are closed. Connect may be
// called again after that.
func (n *Node) Connect(ctx context.Context) (wait func()) {
	var wg sync.WaitGroup
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.peers {
		if len(p.Connect) > 0 {
			p.since, p.cause = time.Now(), ""
			wg.Go(func() { n.redial(ctx, p) })
		}
	}
	return wg.Wait
}

func (n *Node) redial(ctx context.Context, p *peer) {
	for i, pause := 0, minPause; ctx.Err() == nil; i, pause = i+1, min(2*pause, maxPause) {
		if c, err := n.dial(ctx, p, p.Connect[i%len(p.Connect)]); err != nil {
			n.setState(p, nil, Down, err.Error())
		} else {
			began := time.Now()
			if c.run(ctx); time.Since(began) > maxPause {
				pause = minPause
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// rejection is a peer's refusal of our CER: by its CEA, or by closing the connection.
type rejection struct{ error }

func (r rejection) Unwrap() error { return r.error }

func (n *Node) dial(ctx context.Context, p *peer, address string) (*conn, error) {
	c, err := n.dialAs(ctx, n.cfg.Identity, p, address)
	if n.cfg.Member == "" || !errors.As(err, new(rejection)) {
		return c, err
	}
	member := Identity{Host: MemberHost(n.cfg.Member, n.cfg.Host), Realm: n.cfg.Realm}
	c, again := n.dialAs(ctx, member, p, address)
	if again != nil {
		return nil, fmt.Errorf("%w; as %s: %w", err, member.Host, cmp.Or(errors.Unwrap(again), again))
	}
	return c, nil
}

func (n *Node) dialAs(ctx context.Context, own Identity, p *peer, address string) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	socket, err := n.cfg.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Now()) })()
	c, err := n.initiate(own, p, socket)
	if err != nil {
		_ = socket.Close()
		return nil, fmt.Errorf("exchange capabilities with %s: %w", address, err)
	}
	return c, nil
}

// initiate is the initiator's half of the handshake (RFC 6733 §5.3).
func (n *Node) initiate(own Identity, p *peer, socket net.Conn) (*conn, error) {
	stream := socket
	if p.TLS {
		cfg, err := n.tlsConfig()
		if err != nil {
			return nil, err
		}
		cfg.ServerName = p.Host
		stream = tls.Client(socket, cfg)
	}
	if _, err := stream.Write(n.baseRequest(own, CapabilitiesExchange, n.capabilities(socket)...).Encode()); err != nil {
		return nil, err
	}
	r := bufio.NewReader(stream)
	frame, err := readFrame(r, maxHandshakeSize)
	if errors.Is(err, io.EOF) {
		return nil, rejection{err}
	} else if err != nil {
		return nil, err
	}
	cea, err := Parse(frame)
	switch {
	case err != nil:
		return nil, err
	case cea.Command != CapabilitiesExchange || cea.IsRequest() || !cea.Result().OK():
		return nil, rejection{fmt.Errorf("the peer sent %s %s", cea.Name(), cea.Result())}
	case !p.AnyHost && !strings.EqualFold(cea.Text(OriginHost), p.Host):
		return nil, fmt.Errorf("the peer's Origin-Host is %.100q", cea.Text(OriginHost))
	case !supports(cea.AVPs, n.cfg.Application):
		return nil, &Error{Result: NoCommonApplication}
	}
	c := newConn(n, p, socket, r, stream)
	c.own, c.realm, c.serves = own, cea.Text(OriginRealm), serves(cea.AVPs, n.cfg.Application)
	return c, nil
}
