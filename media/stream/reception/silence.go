package reception

import "time"

const (
	// SilenceTimeout is how long a party must send no RTP for its sound to count as missing.
	SilenceTimeout = 5 * time.Second
	// ComfortNoise is the payload type of RFC 3389.
	ComfortNoise = 13
)

// Silence times the gap in a party's audio. The zero value is stopped.
type Silence struct {
	since  time.Time
	paused bool // the last packet was comfort noise, which announces silence
}

// Start starts the time, unless it is running.
func (s *Silence) Start(now time.Time) {
	if s.since.IsZero() {
		s.since = now
	}
}

// Stop forgets the gap so far.
func (s *Silence) Stop() { s.since = time.Time{} }

// Heard takes a packet of the party, and starts the time anew.
func (s *Silence) Heard(payloadType uint8, now time.Time) {
	s.since, s.paused = now, payloadType == ComfortNoise
}

// Exceeded reports whether a gap that was not announced has lasted SilenceTimeout.
func (s *Silence) Exceeded(now time.Time) bool {
	return !s.paused && !s.since.IsZero() && now.Sub(s.since) >= SilenceTimeout
}
