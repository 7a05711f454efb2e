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
	// the loss of the far end. So it needs few heartbeats, and may be silent for long.
	forwardedBeatTicks = 4
	forwardedTimeout   = 20 * time.Second
	maxRTT             = 2 * time.Second // a longer round trip counts as this
	gapMemory          = 10 * time.Minute
)

// heartbeat is sent by both ends of a link. Its CBOR keys are on the wire.
type heartbeat struct {
	Received uint64        `cbor:"1,keyasint,omitzero"` // N of the session's last frame that has come
	Sent     time.Duration `cbor:"2,keyasint"`          // by the sender's clock; not 0
	Echo     time.Duration `cbor:"3,keyasint,omitzero"` // Sent of the last heartbeat that has come, plus the time since
}

// silenceTimeout returns how long a direct link may be silent. TCP needs more than a round
// trip for each loss of a segment, so a long path gets longer, and more so if it has had gaps.
func silenceTimeout(rtt, gap time.Duration) time.Duration {
	return max(heartbeatTimeout, 5*rtt, min(12*rtt, 10*(gap-chord.TickInterval)))
}

// meter reads a link, measures it, and fails when it has been silent for too long.
type meter struct {
	conn      net.Conn
	forwarded bool

	mu    sync.Mutex
	heard time.Time
	rtt   time.Duration
	gap   time.Duration // the longest silence; it counts less with time
}

func (m *meter) start(conn net.Conn, rtt time.Duration, forwarded bool) {
	m.conn, m.forwarded, m.heard, m.rtt = conn, forwarded, time.Now(), min(rtt, maxRTT)
}

// sample takes a round trip. A long one may be due to a queue, and counts little.
func (m *meter) sample(rtt time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	rtt = min(max(rtt, 0), maxRTT)
	m.rtt = min(rtt, m.rtt+(rtt-m.rtt)/8)
}

func (m *meter) state() (heard time.Time, rtt, timeout time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.forwarded {
		return m.heard, m.rtt, forwardedTimeout
	}
	return m.heard, m.rtt, silenceTimeout(m.rtt, m.gap)
}

// late reports whether half of the timeout has passed in silence.
func (m *meter) late(now time.Time) bool {
	heard, _, timeout := m.state()
	return now.Sub(heard) > timeout/2
}

// Read waits in two halves of the timeout, since a stall of this process uses up only one of them.
func (m *meter) Read(b []byte) (n int, err error) {
	_, _, timeout := m.state()
	err = os.ErrDeadlineExceeded
	for half := 0; half < 2 && errors.Is(err, os.ErrDeadlineExceeded); half++ {
		_ = m.conn.SetReadDeadline(time.Now().Add(timeout / 2)) // if this fails, so does the read
		n, err = m.conn.Read(b)
	}
	if n > 0 {
		m.mu.Lock()
		defer m.mu.Unlock()
		gap := time.Since(m.heard)
		m.heard, m.gap = time.Now(), max(gap, m.gap-time.Duration(float64(m.gap)*float64(gap)/float64(gapMemory)))
	}
	return n, err
}
