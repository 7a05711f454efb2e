package overlay

import (
	"context"
	"crypto/tls"
	"io"
	"time"

	"bellwether/ha/chord"
)

// inbound is a link of a peer of version 0.1.0. With such a peer a link carries messages one
// way, from the end that has dialled, and bytes back as heartbeats. It is never forwarded.
type inbound struct {
	beat   chan struct{} // capacity 1
	close  context.CancelFunc
	opened time.Time
}

// serveOneWay answers the hello of such a link, and serves it.
func (o *Overlay) serveOneWay(conn *tls.Conn, from chord.Peer, answer func(hello) error) error {
	ctx, cancel := context.WithCancel(o.ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.NetConn().Close() })
	l := &inbound{make(chan struct{}, 1), cancel, time.Now()}
	o.step(func(time.Time) {
		if former := o.inbound[from]; former != nil {
			former.close()
		}
		o.inbound[from] = l
	})
	defer o.step(func(time.Time) {
		if o.inbound[from] == l {
			delete(o.inbound, from)
		}
	})
	// The hello comes last: the peer's next link must find this one, and replace it.
	if err := answer(o.hello(conn, hello{})); err != nil {
		return err
	}
	o.wg.Go(func() { l.sendHeartbeats(ctx, conn) })
	return o.receive(from, conn, make(chan struct{}, 1), func(time.Time, *frame) (bool, error) {
		return true, ctx.Err() // a later link may have overtaken this one
	})
}

func (l *inbound) sendHeartbeats(ctx context.Context, conn io.Writer) {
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

// discard reads the heartbeats of a one-way link, and returns why no more came.
func discard(r io.Reader) (err error) {
	for beats := make([]byte, 16); err == nil; {
		_, err = r.Read(beats)
	}
	return err
}
