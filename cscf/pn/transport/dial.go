package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"bellwether/controller/front/trunktls"
	"bellwether/cscf/sipmsg"
)

const dialTimeout = 4 * time.Second

// dialled are the connections that a PN has opened to its trunks' servers.
type dialled struct {
	mu    sync.Mutex
	conns map[sipmsg.Flow]*dialledConn // by Transport and Remote
}

type dialledConn struct {
	unsent     chan []byte // capacity maxUnsent
	identities []trunktls.Identity
	close      context.CancelFunc
}

// SendToTrunk sends over a flow of the IBCF, and opens a connection if that needs one. It does
// not block, and reports false if the flow is gone.
func (s *Sockets) SendToTrunk(f sipmsg.Flow, raw []byte) bool {
	server := sipmsg.Flow{Transport: f.Transport, Remote: f.Remote}
	if f.Transport == sipmsg.UDP {
		return s.Send(server, raw)
	}
	var identities []trunktls.Identity
	if f.Transport == sipmsg.TLS {
		identities = trunktls.At(s.cfg.State(), f.Remote)
	}
	d := &s.dialled
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.conns[server]
	switch {
	case c == nil && f.Conn != 0: // the trunk has opened it
		return s.Send(f, raw)
	case f.Transport == sipmsg.TLS && identities == nil:
		return false
	case c == nil || !slices.Equal(c.identities, identities):
		if c != nil { // the trunk has changed
			c.close()
		}
		ctx, cancel := context.WithCancel(s.ctx)
		c = &dialledConn{make(chan []byte, maxUnsent), identities, cancel}
		d.conns[server] = c
		s.dials.Go(func() { s.serveDialled(ctx, server, c) })
	}
	select {
	case c.unsent <- raw:
		return true
	default:
		return false
	}
}

func (s *Sockets) serveDialled(ctx context.Context, server sipmsg.Flow, c *dialledConn) {
	defer c.close()
	f := server
	f.Conn = rand.Uint64() | 1
	if stream, err := s.dial(ctx, server, c.identities); err == nil {
		s.dials.Go(func() {
			s.readStream(f, stream)
			c.close()
		})
		context.AfterFunc(ctx, func() { _ = stream.Close() })
		for err == nil {
			select {
			case <-ctx.Done():
				err = ctx.Err()
			case raw := <-c.unsent:
				_ = stream.SetWriteDeadline(time.Now().Add(writeTimeout)) // if this fails, so does the write
				_, err = stream.Write(raw)
			}
		}
	} else if !errors.Is(err, context.Canceled) {
		s.logDial.Do(func() { s.cfg.Log.Warn("connect to a trunk", "server", server.Remote, "err", err) })
	}
	d := &s.dialled
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.conns[server] == c { // else the requests that wait are those of its successor
		delete(d.conns, server)
		s.cfg.TrunkClosed(server)
	}
}

func (s *Sockets) dial(ctx context.Context, server sipmsg.Flow, identities []trunktls.Identity) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	tcp, err := s.cfg.Machine.Dial(ctx, net.Dialer{LocalAddr: &net.TCPAddr{IP: s.cfg.SIP.Addr().AsSlice()}}, "tcp", server.Remote.String())
	if err != nil || server.Transport != sipmsg.TLS {
		return tcp, err
	}
	stream, err := trunktls.Handshake(ctx, tcp, identities, func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if own, err := trunktls.ClientCertificate(identities); own != nil {
			return own, err
		}
		return new(tls.Certificate), nil
	})
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	return stream, nil
}
