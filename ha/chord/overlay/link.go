package overlay

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// maxBatch is how many frames are written, or passed to the node, at a time.
const maxBatch = 256

// frame is what a link carries after the hellos: a message, or one of the other parts. Its
// CBOR keys are on the wire.
type frame struct {
	chord.Message
	N       uint64     `cbor:"100,keyasint,omitzero"` // counts the frames of a session, but for heartbeats
	Beat    *heartbeat `cbor:"101,keyasint,omitempty"`
	Reach   *reach     `cbor:"102,keyasint,omitempty"`
	Segment *segment   `cbor:"103,keyasint,omitempty"`
	Idle    bool       `cbor:"104,keyasint,omitzero"` // the receiver may end the session
}

// link is a TLS connection of a session. It carries frames both ways, whoever has dialled.
// Overlay.mu guards the fields after wake.
type link struct {
	conn   *tls.Conn
	via    chord.Peer // that forwards it; "": it is direct
	seen   netip.Addr // see Route
	opened time.Time
	meter  meter
	wake   chan struct{} // capacity 1

	due           beat
	owed          bool          // a frame or a probe has come since the last heartbeat has left
	beaten, asked time.Time     // when the last heartbeat has left, and the last frame or probe
	parsed        time.Time     // when the last whole frame has come
	echo          time.Duration // Sent of the last heartbeat that came; 0: none has
	echoed        time.Time     // when it came
	sent, written uint64        // N of the last frame that the writer has taken, and has flushed
}

func newLink(c connection) *link {
	l := &link{
		conn: c.Conn, via: tunnelOf(c).via, seen: c.remote.Seen,
		opened: time.Now(), wake: make(chan struct{}, 1), due: plainBeat,
	}
	l.meter.start(c.Conn, c.rtt, l.via != "")
	return l
}

func (l *link) close() { _ = l.conn.NetConn().Close() }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// serveLink runs a link that addLink has taken, until it ends.
func (o *Overlay) serveLink(s *session, l *link) error {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	context.AfterFunc(ctx, l.close)
	o.wg.Go(func() { o.write(ctx, s, l) })
	l.meter.onLate = func() {
		o.step(func(now time.Time) {
			o.alert(now)
			o.tendSession(now, s)
		})
	}
	err := o.receive(s, l)
	o.step(func(now time.Time) { o.removeLink(now, s, l, fmt.Errorf("wait for a heartbeat: %w", err)) })
	return err
}

// write sends a link's heartbeats, and while it is the current one the session's frames.
// After an error it leaves the link to the reader, for which there may be frames left.
func (o *Overlay) write(ctx context.Context, s *session, l *link) {
	for w := bufio.NewWriter(l.conn); ; {
		o.mu.Lock()
		l.written = l.sent
		batch := s.dequeue(time.Now(), l)
		o.mu.Unlock()
		for _, f := range batch {
			if writeFrame(w, f) != nil {
				return
			}
		}
		if w.Flush() != nil {
			return
		}
		if len(batch) == 0 {
			select {
			case <-ctx.Done():
				return
			case <-l.wake:
			}
		}
	}
}

// dequeue returns what a link is to write next. Overlay.mu is held.
func (s *session) dequeue(now time.Time, l *link) (batch []*frame) {
	if l.due != noBeat {
		batch = append(batch, &frame{Beat: l.takeBeat(now, s.received)})
	}
	if unsent := s.queue[len(s.queue)-int(min(s.last-l.sent, uint64(len(s.queue)))):]; l == s.current && len(unsent) > 0 {
		batch = append(batch, unsent[:min(len(unsent), maxBatch)]...)
		l.sent, l.asked = batch[len(batch)-1].N, now
		l.meter.expect(now)
	}
	return batch
}

// receiveFrame reports whether a frame has a message that is new. o.mu is held.
func (o *Overlay) receiveFrame(now time.Time, s *session, l *link, f *frame) (bool, error) {
	l.parsed = now
	if f.Beat == nil {
		l.answer(now)
	}
	switch {
	case s.ctx.Err() != nil:
		return false, s.ctx.Err()
	case f.Beat != nil:
		o.receiveBeat(now, s, l, f.Beat)
		return false, nil
	case f.N <= s.received: // it came on another link
		return false, nil
	case f.N != s.received+1:
		return false, fmt.Errorf("%w: it has the number %d, after %d", errMalformed, f.N, s.received)
	}
	switch s.received++; {
	case f.Reach != nil:
		o.receiveReach(s, f.Reach)
	case f.Idle:
		if !slices.ContainsFunc(s.queue, (*frame).used) {
			o.closeSession(s)
		}
	case f.Segment != nil:
		s.use(now)
		o.receiveSegment(now, s, f.Segment)
	default:
		s.use(now)
		return true, nil
	}
	return false, nil
}

// used reports whether a frame keeps its session from being idle.
func (f *frame) used() bool { return f.Reach == nil && !f.Idle }

// receive passes a peer's messages to the node, those that came together in one step.
func (o *Overlay) receive(s *session, l *link) (err error) {
	var batch []*frame
	for r := bufio.NewReader(&l.meter); err == nil; {
		f := &frame{From: s.peer, To: o.cfg.Self}
		if err = readFrame(r, f); err == nil {
			if batch = append(batch, f); r.Buffered() > 0 && len(batch) < maxBatch && len(f.Records) == 0 && f.Segment == nil {
				continue
			}
		}
		var payloads [][]byte
		s.turn <- struct{}{}
		o.step(func(now time.Time) {
			for _, f := range batch {
				switch ok, errFrame := o.receiveFrame(now, s, l, f); {
				case errFrame != nil:
					err = errFrame
					return
				case !ok:
				case f.Type == chord.MsgLookup && f.Joining && f.Dst.IsZero() && !o.joins.Allow():
					o.reportFault(chord.Fault{Peer: o.cfg.Self, Cause: "too many peers are joining through this one; some must wait"})
				default:
					o.declined = o.declined || f.Type == chord.MsgAttached && len(f.Peers) == 0
					if o.node.Step(o.cfg.Clock.Now(), f.Message); f.Type == chord.MsgPayload && o.cfg.Receive != nil {
						payloads = append(payloads, f.Payload)
					}
					if f.Type == chord.MsgLeave {
						o.rememberPeers()
					}
				}
			}
		})
		for _, payload := range payloads {
			o.cfg.Receive(s.peer, payload)
		}
		<-s.turn
		batch = nil
	}
	return err
}
