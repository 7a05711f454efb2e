package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
)

// Dial opens a connection for a protocol to a node, and verifies that it is
// that node. Without a deadline in ctx it takes at most the handshake timeout.
// A member to which the direct way is cut is reached by way of another one.
func (m *Mesh) Dial(ctx context.Context, addr, node, alpn string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.HandshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(m.ctx, cancel)
	defer stop()
	conn, err := m.dial(ctx, addr, node, alpn)
	if err != nil {
		return nil, fmt.Errorf("dial node %s at %s for %s: %w", node, addr, alpn, err)
	}
	return conn, nil
}

// dial begins anew, by the other way, when the way changes under it.
func (m *Mesh) dial(ctx context.Context, addr, node, alpn string) (net.Conn, error) {
	w := m.ways()[node]
	if w == nil || w.addr != addr {
		return m.dialDirect(ctx, addr, node, alpn)
	}
	for {
		via, changed := w.now()
		within, cancel := context.WithCancel(ctx)
		dialled := make(chan struct{})
		go func() {
			select {
			case <-changed:
				cancel()
			case <-dialled:
			}
		}()
		conn, err := m.dialVia(within, via, node, alpn)
		close(dialled)
		cancel()
		if now, _ := w.now(); err == nil || ctx.Err() != nil || now == via {
			return conn, err
		}
	}
}

// dialVia dials a member by way of another one, or, with "", directly.
func (m *Mesh) dialVia(ctx context.Context, via, node, alpn string) (net.Conn, error) {
	if via == "" {
		w := m.ways()[node]
		if w == nil {
			return nil, fmt.Errorf("node %s is not a member", node)
		}
		return m.dialDirect(ctx, w.addr, node, alpn)
	}
	raw, err := m.dialRound(ctx, via, node)
	if err != nil {
		return nil, err
	}
	tc, err := m.track(raw, "", node)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	tc.relay = via
	m.mu.Unlock()
	return m.shake(ctx, tc, node, alpn)
}

func (m *Mesh) dialDirect(ctx context.Context, addr, node, alpn string) (net.Conn, error) {
	raw, err := m.cfg.Machine.Dial(ctx, m.dialer, "tcp", addr)
	if err != nil {
		m.noteDial(node, err)
		return nil, err
	}
	tc, err := m.track(raw, node, "")
	if err != nil {
		return nil, err
	}
	return m.shake(ctx, tc, node, alpn)
}

// shake makes a connection of bytes one of the mesh.
func (m *Mesh) shake(ctx context.Context, tc *tracked, node, alpn string) (_ net.Conn, err error) {
	defer func() { m.noteDial(node, err) }()
	var own usedCert
	conn := tls.Client(tc, m.clientConfig(node, alpn, &own))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = tc.Close()
		return nil, describe(err)
	}
	if !tc.authenticate(conn.ConnectionState()) {
		_ = tc.Close()
		return nil, fmt.Errorf("%w: the certificate of node %s is revoked", ErrRefused, node)
	}
	if err := m.checkRefused(node); err != nil && alpn != APIProtocol {
		_ = tc.Close()
		return nil, err
	}
	if err := admitted(ctx, conn, alpn); err != nil {
		_ = tc.Close()
		return nil, describe(err)
	}
	tc.retire(conn, own, dialedLife)
	return conn, nil
}

// admitted waits for the server's word. In TLS 1.3 the client is done before
// the server has looked at its certificate, so only this byte says that the
// server took it.
func admitted(ctx context.Context, conn *tls.Conn, alpn string) error {
	stop := context.AfterFunc(ctx, func() { _ = conn.NetConn().Close() })
	var answer [1]byte
	_, err := conn.Read(answer[:])
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil && answer[0] == certRevoked {
		err = fmt.Errorf("%w: %w", ErrRefused, ErrRevoked)
	}
	if err == nil && answer[0] != accepted {
		err = fmt.Errorf("%w: the peer is at its limit of %s connections", ErrRefused, alpn)
	}
	return err
}

// What crypto/tls calls a protocol that the server does not have; it has no
// type that could be asked for.
const (
	notServed     = "tls: no application protocol"
	notServedByUs = "tls: client requested unsupported application protocols"
)

// describe marks what the other side refused.
func describe(err error) error {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "remote error" {
		if op.Err.Error() == notServed {
			return fmt.Errorf("%w: %w", ErrRefused, ErrNotServed)
		}
		return fmt.Errorf("%w by the peer: %w; check its log", ErrRefused, err)
	}
	return err
}
