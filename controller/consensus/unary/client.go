package unary

import (
	"bufio"
	"context"
	"errors"
	"net"
	"time"
)

// drainTimeout is how long a connection waits for the response to a request whose caller has
// given up. If each such request cost a handshake, a busy server would only get busier.
const drainTimeout = time.Second

// Client is a pool of connections to one server. It is safe for concurrent use.
type Client struct {
	ctx  context.Context
	dial func(context.Context) (net.Conn, error)
	open chan struct{} // one element for each connection, from the start of its dial
	idle chan *pooled
}

type pooled struct {
	net.Conn
	in   *bufio.Reader
	stop func() bool // releases the hook that closes Conn with the Client
}

// NewClient returns a Client with at most limit connections, which are closed when ctx
// ends. dial needs a timeout of its own.
func NewClient(ctx context.Context, limit int, dial func(context.Context) (net.Conn, error)) *Client {
	return &Client{ctx: ctx, dial: dial, open: make(chan struct{}, limit), idle: make(chan *pooled, limit)}
}

// Post sends a request and returns the response. The server may have closed an idle
// connection, so a request that fails on one is sent again.
func (c *Client) Post(ctx context.Context, path string, body []byte) (status int, reply []byte, err error) {
	for ctx.Err() == nil {
		select {
		case conn := <-c.idle:
			if status, reply, err = c.exchange(ctx, conn, path, body); err == nil || errors.Is(err, errTooLarge) {
				return status, reply, err
			}
		default:
			conn, err := c.await(ctx)
			if err != nil {
				return 0, nil, err
			}
			return c.exchange(ctx, conn, path, body)
		}
	}
	return 0, nil, ctx.Err()
}

// await dials, and returns whichever connection is free first. The dial outlives ctx: on
// a busy machine a handshake can take longer than any one request may.
func (c *Client) await(ctx context.Context) (*pooled, error) {
	dialed := make(chan error, 1)
	for open := c.open; ; {
		select {
		case conn := <-c.idle:
			return conn, nil
		case open <- struct{}{}:
			open = nil
			go func() { dialed <- c.connect() }()
		case err := <-dialed:
			if err != nil {
				return nil, err
			}
			if len(c.idle) == 0 { // another request took the connection
				open = c.open
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *Client) connect() error {
	conn, err := c.dial(c.ctx)
	if err != nil {
		<-c.open
		return err
	}
	c.idle <- &pooled{conn, bufio.NewReaderSize(conn, headerLen), context.AfterFunc(c.ctx, func() { abort(conn) })}
	return nil
}

// exchange hands conn on to release.
func (c *Client) exchange(ctx context.Context, conn *pooled, path string, body []byte) (status int, reply []byte, err error) {
	interrupted := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		_ = conn.SetDeadline(time.Now()) // if this fails, so do reads and writes
		close(interrupted)
	})
	unanswered := false
	if err = writeFrame(conn.Conn, len(path), path, body); err == nil {
		_, err = conn.in.Peek(1)
		if unanswered = err != nil; !unanswered {
			status, reply, err = readFrame(conn.in)
		}
	}
	if stop() {
		c.release(conn, err)
		return status, reply, err
	}
	go func(err error) {
		if <-interrupted; unanswered {
			_ = conn.SetDeadline(time.Now().Add(drainTimeout))
			_, _, err = readFrame(conn.in)
		}
		c.release(conn, errors.Join(err, conn.SetDeadline(time.Time{})))
	}(err)
	return 0, nil, ctx.Err()
}

// release returns conn to the pool, or closes conn after an error.
func (c *Client) release(conn *pooled, err error) {
	if err == nil {
		c.idle <- conn
		return
	}
	conn.stop()
	abort(conn.Conn)
	<-c.open
}
