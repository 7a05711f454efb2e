package diameter

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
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

func (n *Node) dial(ctx context.Context, p *peer, address string) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	socket, err := n.cfg.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Now()) })()
	c, err := n.initiate(p, socket)
	if err != nil {
		_ = socket.Close()
		return nil, fmt.Errorf("exchange capabilities with %s: %w", address, err)
	}
	return c, nil
}

// initiate is the initiator's half of the handshake (RFC 6733 §5.3).
func (n *Node) initiate(p *peer, socket net.Conn) (*conn, error) {
	stream := socket
	if p.TLS {
		cfg, err := n.tlsConfig()
		if err != nil {
			return nil, err
		}
		cfg.ServerName = p.Host
		stream = tls.Client(socket, cfg)
	}
	if _, err := stream.Write(n.baseRequest(CapabilitiesExchange, n.capabilities(socket)...).Encode()); err != nil {
		return nil, err
	}
	r := bufio.NewReader(stream)
	frame, err := readFrame(r, maxHandshakeSize)
	if err != nil {
		return nil, err
	}
	cea, err := Parse(frame)
	switch {
	case err != nil:
		return nil, err
	case cea.Command != CapabilitiesExchange || cea.IsRequest() || !cea.Result().OK():
		return nil, fmt.Errorf("the peer sent %s %s", cea.Name(), cea.Result())
	case !strings.EqualFold(cea.Text(OriginHost), p.Host):
		return nil, fmt.Errorf("the peer's Origin-Host is %.100q", cea.Text(OriginHost))
	case !supports(cea.AVPs, n.cfg.Application):
		return nil, &Error{Result: NoCommonApplication}
	}
	c := newConn(n, p, socket, r, stream)
	c.realm, c.serves = cea.Text(OriginRealm), serves(cea.AVPs, n.cfg.Application)
	return c, nil
}
