package overlay

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"bellwether/ha/chord"
)

const (
	// heartbeatTimeout is how long a direct link with a short round trip may be silent.
	heartbeatTimeout = 4 * chord.TickInterval
	// A forwarded link shares its queues with others, and the peer that forwards it reports
	// the loss of the far end. So it may be silent for long.
	forwardedTimeout = 20 * time.Second
	maxRTT           = 2 * time.Second // a longer round trip counts as this
	gapMemory        = 10 * time.Minute
)

// silenceTimeout returns how long a direct link may be silent. TCP needs more than a round
// trip for each loss of a segment, so a long path gets longer, and more so if it has had gaps.
func silenceTimeout(rtt, gap time.Duration) time.Duration {
	return max(heartbeatTimeout, 5*rtt, min(12*rtt, 10*(gap-chord.TickInterval)))
}

// meter reads a link, measures it, and fails when it has been silent for too long. It waits in
// two halves of the timeout, since a stall of this process uses up only one of them.
type meter struct {
	conn      net.Conn
	forwarded bool
	onLate    func() // if not nil, is called by Read after the first half

	mu      sync.Mutex
	heard   time.Time
	since   time.Time // from which silence counts; zero: nothing is expected
	rtt     time.Duration
	lastRTT time.Duration
	gap     time.Duration // the longest silence; it counts less with time
}

func (m *meter) start(conn net.Conn, rtt time.Duration, forwarded bool) {
	m.conn, m.forwarded, m.heard, m.rtt = conn, forwarded, time.Now(), min(rtt, maxRTT)
	m.since, m.lastRTT = m.heard, m.rtt
}

// sample takes a round trip. A long one may be due to a queue, and counts little.
func (m *meter) sample(rtt time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastRTT = min(max(rtt, 0), maxRTT)
	m.rtt = min(m.lastRTT, m.rtt+(m.lastRTT-m.rtt)/8)
	// Its delay counts as a gap between the heartbeats of two ticks.
	m.gap = max(m.gap, m.lastRTT-m.rtt+chord.TickInterval)
}

func (m *meter) state() (heard time.Time, rtt, timeout time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.heard, m.rtt, m.timeout()
}

func (m *meter) timeout() time.Duration {
	if m.forwarded {
		return forwardedTimeout
	}
	return silenceTimeout(m.rtt, m.gap)
}

// late reports whether half of the timeout has passed in silence.
func (m *meter) late(now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.since.IsZero() && now.Sub(m.since) >= m.timeout()/2
}

// expect precedes a frame or a probe. Silence counts from a tick before the answer is due, as it
// does from one heartbeat of a tick to the next.
func (m *meter) expect(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.since.IsZero() {
		m.since = now.Add(max(m.lastRTT-chord.TickInterval, m.heard.Sub(now)))
		_ = m.conn.SetReadDeadline(m.since.Add(m.timeout() / 2)) // if this fails, so does the read
	}
}

// beginHalf sets the deadline of a read, if anything is expected.
func (m *meter) beginHalf() {
	m.mu.Lock()
	defer m.mu.Unlock()
	var deadline time.Time
	if !m.since.IsZero() {
		deadline = time.Now().Add(max(0, time.Until(m.since)) + m.timeout()/2)
	}
	_ = m.conn.SetReadDeadline(deadline) // if this fails, so does the read
}

func (m *meter) Read(b []byte) (n int, err error) {
	m.beginHalf()
	n, err = m.conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if m.onLate != nil {
			m.onLate()
		}
		m.beginHalf()
		n, err = m.conn.Read(b)
	}
	if n > 0 {
		m.hear(time.Now())
	}
	return n, err
}

func (m *meter) hear(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.gap -= time.Duration(float64(m.gap) * float64(now.Sub(m.heard)) / float64(gapMemory))
	if !m.since.IsZero() {
		m.gap = max(m.gap, now.Sub(m.since))
	}
	m.heard, m.since = now, now
	if !m.forwarded {
		m.since = time.Time{}
	}
}
