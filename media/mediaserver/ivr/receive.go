package ivr

import (
	"bytes"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec/g711"
	rtpstream "bellwether/media/stream"
)

const (
	reorderWindow = g711.Rate / 5  // samples that wait for late packets
	maxSkew       = g711.Rate      // a larger step of the timestamps is a discontinuity
	maxUnread     = 30 * g711.Rate // samples
)

// tape orders received audio by its timestamps, with silence for what was lost or not sent.
type tape struct {
	began  time.Time // zero: at the first packet
	audio  []byte
	read   int // samples before audio
	copied int // samples that fresh has returned

	anchored   bool
	ssrc, zero uint32 // zero is the timestamp of the first sample
}

func (t *tape) write(ssrc, timestamp uint32, audio []byte, now time.Time) {
	if t.began.IsZero() {
		t.began = now
	}
	end := t.read + len(t.audio)
	due := max(end, int(now.Sub(t.began).Seconds()*g711.Rate)-len(audio))
	at := int(int32(timestamp - t.zero))
	if !t.anchored || ssrc != t.ssrc || at < end-maxSkew || at > due+maxSkew {
		at, t.anchored, t.ssrc, t.zero = due, true, ssrc, timestamp-uint32(due)
	}
	if at -= t.read; at < 0 || at+len(audio) > maxUnread {
		return
	}
	if gap := at + len(audio) - len(t.audio); gap > 0 {
		t.audio = append(t.audio, bytes.Repeat([]byte{g711.PCMU.Silence()}, gap)...)
	}
	copy(t.audio[at:], audio)
}

// resume leaves the time of a hold out.
func (t *tape) resume(now time.Time) {
	if !t.began.IsZero() {
		t.began, t.anchored = now.Add(-time.Duration(t.read+len(t.audio))*time.Second/g711.Rate), false
	}
}

// fresh returns a copy of what has come since its last call, without waiting for late
// packets. It precedes take.
func (t *tape) fresh() []byte {
	audio := bytes.Clone(t.audio[t.copied-t.read:])
	t.copied += len(audio)
	return audio
}

// take removes and returns all but the last keep samples.
func (t *tape) take(keep int) []byte {
	n := max(0, len(t.audio)-keep)
	audio := t.audio[:n:n]
	t.audio, t.read = t.audio[n:], t.read+n
	return audio
}

// infoKey returns the key in an INFO request. It reports false for a body of another type.
func infoKey(m *sipmsg.Message) (byte, bool) {
	e, known := rtpstream.ParseInfo(dialog.ContentType(m), m.Body())
	if strings.IndexByte(AnyKey, e.Digit) < 0 {
		return NoKey, known || len(m.Body()) == 0
	}
	return e.Digit, true
}
