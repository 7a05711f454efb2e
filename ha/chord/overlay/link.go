package overlay

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// A link carries messages one way, from the peer that dialled, and heartbeats back.
const (
	heartbeatTimeout = 4 * chord.TickInterval
	idleTimeout      = 2 * time.Minute // of a link without messages
	maxUnsent        = 100_000         // messages; a peer that reads no more is down
	maxHandshakes    = 512             // at a time; one more ends the oldest
)

var errIdle = errors.New("the link is idle")

// outbound is a link that this peer has dialled. Overlay.mu guards its fields.
type outbound struct {
	queue  []chord.Message
	unsent int // in queue, or being written
	used   time.Time
	wake   chan struct{} // capacity 1
	ctx    context.Context
	fail   context.CancelCauseFunc
}

// inbound is a link of another peer.
type inbound struct {
	beat   chan struct{} // capacity 1
	close  context.CancelFunc
	opened time.Time
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// send queues a message, and opens its link if need be. o.mu is held.
func (o *Overlay) send(m chord.Message) {
	l := o.outbound[m.To]
	if l == nil {
		ctx, fail := context.WithCancelCause(o.ctx)
		l = &outbound{wake: make(chan struct{}, 1), ctx: ctx, fail: fail}
		o.outbound[m.To] = l
		o.wg.Go(func() {
			fail(o.serveOutbound(ctx, m.To, l))
			cause := context.Cause(ctx)
			if cause != errIdle && o.step(func(time.Time) { o.linkEnded(m.To, cause) }) && o.cfg.Down != nil {
				o.cfg.Down(m.To)
			}
		})
	}
	if l.unsent >= maxUnsent {
		l.fail(errors.New("it does not read its messages"))
		return
	}
	l.queue, l.unsent, l.used = append(l.queue, m), l.unsent+1, time.Now()
	signal(l.wake)
}

// linkEnded takes a peer for down. o.mu is held.
func (o *Overlay) linkEnded(p chord.Peer, cause error) {
	delete(o.outbound, p)
	o.node.Down(p)
	o.reportDown(p, cause)
}

// tendLinks sends the heartbeats, and closes idle links. o.mu is held.
func (o *Overlay) tendLinks(now time.Time) {
	for _, l := range o.inbound {
		signal(l.beat)
	}
	for p, l := range o.outbound {
		if now.Sub(l.used) > idleTimeout && l.unsent == 0 {
			if l.fail(errIdle); context.Cause(l.ctx) == errIdle {
				delete(o.outbound, p)
			}
		}
	}
}

func (o *Overlay) serveOutbound(ctx context.Context, p chord.Peer, l *outbound) error {
	conn, remote, err := o.dial(ctx, string(p))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.NetConn().Close() })
	if remote.Self != p {
		o.step(func(time.Time) { // p is a bootstrap value, or the old address of that peer
			if o.node.Forget(p); !slices.Contains(o.node.Peers(), remote.Self) {
				o.node.Expect(remote.Self)
			}
		})
		return fmt.Errorf("%s answers at its address", remote.Self)
	}
	o.wg.Go(func() {
		heard, err := awaitHeartbeats(conn)
		l.fail(err)
		// The peer's answers may be lost, too, so it must take this peer for down as well.
		o.step(func(time.Time) {
			if in := o.inbound[p]; in != nil && in.opened.Before(heard) && context.Cause(ctx) != errIdle {
				in.close()
			}
		})
	})
	for w := bufio.NewWriter(conn); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
		}
		o.mu.Lock()
		queue := l.queue
		l.queue = nil
		o.mu.Unlock()
		for _, m := range queue {
			if err := writeFrame(w, m); err != nil {
				return err
			}
		}
		if err := w.Flush(); err != nil {
			return err
		}
		o.mu.Lock()
		l.unsent -= len(queue)
		o.mu.Unlock()
	}
}

// awaitHeartbeats returns when the last one came, and why no more did. It waits in two
// halves of the timeout, since a stall of this process uses up only one of them.
func awaitHeartbeats(conn net.Conn) (time.Time, error) {
	for beats := make([]byte, 16); ; {
		heard := time.Now()
		err := os.ErrDeadlineExceeded
		for half := 0; half < 2 && errors.Is(err, os.ErrDeadlineExceeded); half++ {
			_ = conn.SetReadDeadline(time.Now().Add(heartbeatTimeout / 2)) // if this fails, so does the read
			_, err = conn.Read(beats)
		}
		if err != nil {
			return heard, fmt.Errorf("wait for a heartbeat: %w", err)
		}
	}
}

func (o *Overlay) accept() {
	type handshake struct {
		ctx context.Context
		end context.CancelFunc
	}
	var handshakes []handshake
	for o.ctx.Err() == nil {
		raw, err := o.cfg.Listener.Accept()
		if err != nil { // closed, or out of descriptors
			select {
			case <-o.ctx.Done():
			case <-time.After(chord.TickInterval):
			}
			continue
		}
		ctx, end := context.WithTimeout(o.ctx, handshakeTimeout)
		handshakes = slices.DeleteFunc(handshakes, func(h handshake) bool { return h.ctx.Err() != nil })
		if handshakes = append(handshakes, handshake{ctx, end}); len(handshakes) > maxHandshakes {
			handshakes[0].end()
		}
		o.wg.Go(func() {
			raw := o.gated(raw)
			defer func() { _ = raw.Close() }()
			if err := o.serveInbound(ctx, end, raw); err != nil && o.ctx.Err() == nil {
				o.refusal.Do(func() { o.cfg.Log.Warn("a link of the ring is refused", "from", raw.RemoteAddr(), "cause", err) })
			}
		})
	}
}

// serveInbound returns an error only if the other end is at fault.
func (o *Overlay) serveInbound(handshake context.Context, end context.CancelFunc, raw net.Conn) error {
	closeRaw := func() { _ = raw.Close() }
	stop := context.AfterFunc(handshake, closeRaw)
	conn := tls.Server(raw, o.tlsConfig())
	remote, err := o.readHello(conn)
	if err != nil {
		stop()
		if end(); err == errGuest {
			o.serveGuest(conn)
			return nil
		}
		return err
	}
	ctx, cancel := context.WithCancel(o.ctx)
	defer cancel()
	context.AfterFunc(ctx, closeRaw)
	l := &inbound{make(chan struct{}, 1), cancel, time.Now()}
	o.step(func(now time.Time) {
		o.reportClock(remote, now)
		if former := o.inbound[remote.Self]; former != nil {
			former.close()
		}
		o.inbound[remote.Self] = l
	})
	defer o.step(func(time.Time) {
		if o.inbound[remote.Self] == l {
			delete(o.inbound, remote.Self)
		}
	})
	// The hello comes last: the peer's next link must find this one, and replace it.
	err = o.writeHello(conn)
	inTime := stop()
	if end(); !inTime || err != nil {
		return err
	}
	o.wg.Go(func() { l.sendHeartbeats(ctx, conn) })
	if err := o.receive(ctx, remote.Self, conn); errors.Is(err, errMalformed) {
		return err
	}
	return nil
}

func (l *inbound) sendHeartbeats(ctx context.Context, conn net.Conn) {
	defer l.close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.beat:
		}
		if _, err := conn.Write([]byte{0}); err != nil {
			return
		}
	}
}

// receive passes a peer's messages to the node, those that came together in one step.
func (o *Overlay) receive(ctx context.Context, from chord.Peer, conn io.Reader) error {
	const maxBatch = 256
	var batch []chord.Message
	for r := bufio.NewReader(conn); ; {
		m := chord.Message{From: from, To: o.cfg.Self}
		if err := readFrame(r, &m); err != nil {
			return err
		}
		if joins := m.Type == chord.MsgLookup && m.Joining && m.Dst.IsZero(); !joins || o.joins.Allow() {
			batch = append(batch, m)
		} else {
			o.step(func(time.Time) {
				o.reportFault(chord.Fault{Peer: o.cfg.Self, Cause: "too many peers are joining through this one; some must wait"})
			})
		}
		if r.Buffered() > 0 && len(batch) < maxBatch && len(m.Records) == 0 {
			continue
		}
		o.step(func(now time.Time) {
			for _, m := range batch {
				if ctx.Err() == nil { // else a later link has overtaken this one
					o.node.Step(now, m)
				}
			}
		})
		for _, m := range batch {
			if m.Type == chord.MsgPayload && o.cfg.Receive != nil {
				o.cfg.Receive(from, m.Payload)
			}
		}
		batch = nil
	}
}

// Direct reports whether a peer is up, and reached without another peer in between. It is cheap.
func (o *Overlay) Direct(p chord.Peer) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.outbound[p] != nil && !o.node.IsDown(p)
}
