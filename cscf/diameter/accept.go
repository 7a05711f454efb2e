package diameter

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxHandshakes      = 64 // from listed addresses, and as many from others
	tlsHandshakeRecord = 22 // the first byte of TLS; that of Diameter is its version
)

// Serve accepts peers, with or without TLS, until ctx ends. It closes l, and returns
// when all accepted connections are closed.
func (n *Node) Serve(ctx context.Context, l net.Listener) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var fromListed, fromOthers, logged atomic.Int64
	refuse := func(socket net.Conn, err error) {
		n.refused.Add(1)
		_ = socket.Close()
		if period := time.Now().Unix() / 10; logged.Swap(period) != period {
			n.cfg.Log.Warn("refused a Diameter connection", "remote", socket.RemoteAddr().String(), "err", err)
		}
	}
	for {
		socket, err := l.Accept()
		handshakes := &fromOthers
		if err == nil && slices.ContainsFunc(n.peers, func(p *peer) bool { return len(p.Accept) > 0 && p.acceptsAddress(socket) }) {
			handshakes = &fromListed
		}
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // such as a lack of descriptors
			time.Sleep(minPause)
		case !slices.ContainsFunc(n.peers, func(p *peer) bool { return p.acceptsAddress(socket) }):
			refuse(socket, errors.New("no peer is listed with this address"))
		case handshakes.Load() >= maxHandshakes:
			refuse(socket, errors.New("too many handshakes are in progress"))
		default:
			handshakes.Add(1)
			wg.Go(func() {
				c, err := n.respond(ctx, socket)
				if handshakes.Add(-1); err != nil {
					refuse(socket, err)
					return
				}
				c.run(ctx)
			})
		}
	}
}

func (p *peer) acceptsAddress(socket net.Conn) bool {
	if len(p.Accept) == 0 {
		return p.TLS && len(p.Connect) == 0
	}
	ip := ipOf(socket.RemoteAddr())
	return slices.ContainsFunc(p.Accept, func(prefix netip.Prefix) bool { return prefix.Contains(ip) })
}

func (p *peer) acceptsCertificate(stream net.Conn) bool {
	secured, ok := stream.(*tls.Conn)
	return !p.TLS || ok && secured.ConnectionState().PeerCertificates[0].VerifyHostname(p.Host) == nil
}

// respond is the responder's half of the handshake (RFC 6733 §5.3).
func (n *Node) respond(ctx context.Context, socket net.Conn) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Now()) })()
	stream, err := n.detectTLS(socket)
	if err != nil {
		return nil, err
	}
	r := bufio.NewReader(stream)
	frame, err := readFrame(r, maxHandshakeSize)
	if err != nil {
		return nil, err
	}
	cer, fault := parse(frame)
	p := n.peer(cer.Text(OriginHost))
	switch {
	case cer.Command != CapabilitiesExchange || !cer.IsRequest():
		return nil, errors.New("the first message is no CER")
	case fault != nil:
	case p == nil || !p.acceptsAddress(socket) || !p.acceptsCertificate(stream):
		fault = &Error{Result: UnknownPeer}
	case !supports(cer.AVPs, n.cfg.Application):
		fault = &Error{Result: NoCommonApplication}
	}
	if fault != nil {
		_, _ = stream.Write(n.cfg.Answer(cer, fault.Result, append(n.capabilities(socket), fault.failedAVP()...)...).Encode())
		return nil, fmt.Errorf("CER of %.100q: %w", cer.Text(OriginHost), fault)
	}
	if _, err := stream.Write(n.cfg.Answer(cer, Success, n.capabilities(socket)...).Encode()); err != nil {
		return nil, err
	}
	return newConn(n, p, socket, r, stream), nil
}

// detectTLS returns the stream of messages in a socket.
func (n *Node) detectTLS(socket net.Conn) (net.Conn, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(socket, first); err != nil {
		return nil, err
	}
	stream := rewoundConn{socket, io.MultiReader(bytes.NewReader(first), socket)}
	if first[0] != tlsHandshakeRecord {
		return stream, nil
	}
	cfg, err := n.tlsConfig()
	if err != nil {
		return nil, err
	}
	return tls.Server(stream, cfg), nil
}

// rewoundConn is a connection whose first bytes are read again.
type rewoundConn struct {
	net.Conn
	r io.Reader
}

func (c rewoundConn) Read(b []byte) (int, error) { return c.r.Read(b) }
