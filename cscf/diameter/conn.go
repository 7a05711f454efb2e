package diameter

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	sendQueue = 64 // messages; senders wait for room
	// closeTimeout is how long a last message may take before its connection closes.
	closeTimeout = 200 * time.Millisecond
	rebooting    = 0 // Disconnect-Cause
)

var (
	errReplaced     = errors.New("the peer has opened another connection")
	errSilent       = errors.New("no answer to the watchdog")
	errDisconnected = errors.New("the peer has disconnected")
	errStopped      = errors.New("this node has disconnected")
)

// conn is a connection after the exchange of capabilities.
type conn struct {
	node   *Node
	peer   *peer
	own    Identity // of our CER or CEA
	socket net.Conn
	r      *bufio.Reader
	w      *bufio.Writer
	out    chan []byte
	opened time.Time
	realm  string // of the peer's CEA
	serves bool   // by its CEA, the peer is more than a relay

	ctx      context.Context // ends with the connection
	close    context.CancelCauseFunc
	wg       sync.WaitGroup
	handling atomic.Int64  // the cost of the requests in progress
	heard    chan struct{} // tells the watchdog of a message; capacity 1

	mu      sync.Mutex
	pending map[uint32]chan outcome // by hop-by-hop identifier; capacity 1
}

type outcome struct {
	answer *Message
	err    error
}

func newConn(n *Node, p *peer, socket net.Conn, r *bufio.Reader, w io.Writer) *conn {
	c := &conn{
		node: n, peer: p, own: n.cfg.Identity, socket: socket, r: r, w: bufio.NewWriter(w), opened: time.Now(),
		out: make(chan []byte, sendQueue), heard: make(chan struct{}, 1), pending: map[uint32]chan outcome{},
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	c.ctx, c.close = ctx, func(cause error) {
		n.setState(p, c, Down, cause.Error()) // first, so that failed requests wait for the next connection
		cancel(cause)
	}
	return c
}

// run serves the connection until it fails or ctx ends.
func (c *conn) run(ctx context.Context) {
	c.node.attach(c)
	c.wg.Go(func() { c.close(c.receive(ctx)) })
	c.wg.Go(func() { c.close(c.transmit()) })
	c.wg.Go(func() { c.close(c.watch()) })
	select {
	case <-c.ctx.Done():
	case <-ctx.Done():
		c.node.setState(c.peer, c, Down, errStopped.Error())
		last, cancel := context.WithTimeout(c.ctx, closeTimeout)
		_, _ = c.roundTrip(last, c.node.baseRequest(c.own, DisconnectPeer, DisconnectCause.Uint32(rebooting)))
		cancel()
		c.close(errStopped)
	}
	_ = c.socket.Close()
	c.wg.Wait()
}

func (c *conn) transmit() error {
	for {
		select {
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		case b := <-c.out:
			_ = c.socket.SetWriteDeadline(time.Now().Add(2 * c.node.cfg.Watchdog))
			_, err := c.w.Write(b)
			if err == nil && len(c.out) == 0 {
				err = c.w.Flush()
			}
			if err != nil {
				return err
			}
		}
	}
}

func (c *conn) send(b []byte) {
	select {
	case c.out <- b:
	case <-c.ctx.Done():
	}
}

func (c *conn) roundTrip(ctx context.Context, request *Message) (*Message, error) {
	done := make(chan outcome, 1)
	c.mu.Lock()
	c.pending[request.HopByHop] = done
	c.mu.Unlock()
	defer c.complete(request.HopByHop, outcome{})
	for out, b := c.out, request.Encode(); ; out = nil {
		select {
		case out <- b:
		case o := <-done:
			if o.err == nil && o.answer.Command != request.Command {
				c.peer.invalid.Add(1)
				return nil, errors.New("the answer is of another command")
			}
			return o.answer, o.err
		case <-c.ctx.Done():
			return nil, context.Cause(c.ctx)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// complete ends a pending request. An answer to none is dropped (RFC 6733 §6.2.1).
func (c *conn) complete(hopByHop uint32, o outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if done := c.pending[hopByHop]; done != nil {
		delete(c.pending, hopByHop)
		done <- o
	}
}

func (c *conn) failPending(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, done := range c.pending {
		done <- outcome{err: err}
	}
	clear(c.pending)
}
