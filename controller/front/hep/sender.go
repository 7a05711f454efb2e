package hep

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"bellwether/cscf/report/trace"
)

const (
	dialTimeout  = 5 * time.Second // includes the lookup of a name
	writeTimeout = 10 * time.Second
	minBackoff   = 250 * time.Millisecond
	maxBackoff   = 5 * time.Second
	warnInterval = time.Minute

	writeBytes = 64 << 10  // of one write over TCP
	sendBuffer = 256 << 10 // of the kernel
)

var errClosed = errors.New("the collector closed the connection")

// sender is the goroutine that empties a queue, for one configuration.
type sender struct {
	exporter *Exporter
	cfg      Config
	queue    queue
	stop     func() // returns when the goroutine has ended

	warned    time.Time
	overflows uint64 // QueueFull at the last check
}

func startSender(e *Exporter, cfg Config) *sender {
	s := &sender{exporter: e, cfg: cfg, overflows: e.count.dropped[QueueFull].Load()}
	s.queue = queue{agent: agentChunks(cfg), maxPacket: maxDatagramPacket, count: &e.count, ready: make(chan struct{}, 1)}
	if s.stream() {
		s.queue.maxPacket = maxStreamPacket
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { s.run(ctx) })
	s.stop = func() { cancel(); wg.Wait() }
	return s
}

func (s *sender) stream() bool { return s.cfg.Transport == "tcp" }

// run connects again after each failure, until ctx ends.
func (s *sender) run(ctx context.Context) {
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		began := time.Now()
		err := s.connect(ctx)
		s.queue.disconnect()
		if ctx.Err() != nil {
			return
		}
		s.warn("the HEP collector is unreachable; traces are dropped, calls are not affected", "err", err)
		if time.Since(began) > dialTimeout+writeTimeout { // the connection has worked
			backoff = minBackoff
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(backoff):
			s.queue.resume()
		}
	}
}

// connect opens a connection and sends over it until it fails.
func (s *sender) connect(ctx context.Context) error {
	dialCtx, cancelDial := context.WithTimeout(ctx, dialTimeout)
	conn, err := s.exporter.dial(dialCtx, s.cfg.Transport, s.cfg.Collector)
	cancelDial()
	if err != nil {
		return err
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetWriteBuffer(sendBuffer) // otherwise the kernel's default holds
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wg.Go(func() {
		<-ctx.Done()
		_ = conn.Close()
	})
	// A collector sends nothing. A read reports the end of a connection, and an ICMP
	// error for a datagram, without a packet being lost to find out.
	wg.Go(func() {
		_, err := io.Copy(io.Discard, conn)
		cancel(cmp.Or(err, errClosed))
	})
	for b := (batch{}); ; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.queue.ready:
		}
		b = s.queue.take(b)
		if err := s.send(conn, b); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		if n := s.exporter.count.dropped[QueueFull].Load(); n != s.overflows {
			s.overflows = n
			s.warn("the HEP collector is too slow; traces are dropped, calls are not affected")
		}
	}
}

// send masks and writes a batch, and counts each of its packets.
func (s *sender) send(conn net.Conn, b batch) error {
	count := &s.exporter.count
	for rest := b.packets; len(rest) > 0; {
		start, n := rest[0].start, 1
		for s.stream() && n < len(rest) && rest[n].end-start <= writeBytes {
			n++
		}
		for _, p := range rest[:n] {
			trace.Mask(b.bytes[p.payload:p.end])
		}
		_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // a closed connection fails at the write
		written, err := conn.Write(b.bytes[start:rest[n-1].end])
		for n > 0 && int(rest[n-1].end-start) > written {
			n--
		}
		count.sent.Add(uint64(n))
		if rest = rest[n:]; err != nil {
			count.drop(Disconnected, len(rest))
			return err
		}
	}
	return nil
}

// warn logs at most one line in warnInterval.
func (s *sender) warn(message string, args ...any) {
	if now := time.Now(); s.warned.IsZero() || now.Sub(s.warned) >= warnInterval {
		s.warned = now
		s.exporter.log.Warn(message, append([]any{"collector", s.cfg.Collector}, args...)...)
	}
}
