package ivr

import (
	"time"

	"bellwether/media/codec/dtmf"
)

// maxDropout is the most lost audio that leaves a tone one key, in samples.
const maxDropout = 4 * frameSamples

// inBand finds keys in the caller's audio, until the phone shows that it signals them.
type inBand struct {
	off      bool
	detector dtmf.Detector
	last     pressed // and when it last sounded

	began           bool
	ssrc, timestamp uint32 // expected next
	sequence        uint16
}

// hear returns the keys that begin in a sound.
func (b *inBand) hear(s Sound, now time.Time) []byte {
	switch gap := int32(s.Timestamp - b.timestamp); {
	case b.off:
		return nil
	case !b.began, s.SSRC != b.ssrc, gap < -maxSkew, gap > maxDropout, gap > frameSamples && s.Sequence == b.sequence: // the last is suppressed silence
		b.detector = dtmf.Detector{}
	case gap <= -int32(len(s.PCM)): // late, or a duplicate
		return nil
	}
	b.began, b.ssrc, b.timestamp, b.sequence = true, s.SSRC, s.Timestamp+uint32(len(s.PCM)), s.Sequence+1
	keys := b.detector.Detect(s.PCM)
	if len(keys) > 0 {
		b.last.key = keys[len(keys)-1]
	}
	if len(keys) > 0 || b.detector.Held() != 0 {
		b.last.at = now
	}
	return keys
}

// signalled takes a key by RFC 4733 or INFO, and reports whether its tone has counted already.
func (b *inBand) signalled(p pressed) bool {
	counted := !b.off && p.key == b.last.key && p.at.Sub(b.last.at) < duplicateWindow
	b.off = true
	return counted
}
