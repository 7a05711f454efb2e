package conference

import (
	"sync"

	"bellwether/media/mediaserver/ivr"
)

const (
	jitterDelay = 2 * frameSamples  // for which audio waits, beyond the next frame's turn
	maxBuffered = 20 * frameSamples // a later timestamp is a discontinuity
	trimPeriod  = 50                // packets
)

// jitterBuffer orders a member's audio by its timestamps, with silence for what is lost. It
// follows a path or a clock that gets slower or faster. It is safe for concurrent use.
type jitterBuffer struct {
	mu       sync.Mutex
	anchored bool
	ssrc     uint32
	next     uint32 // the timestamp of pcm[0]
	pcm      []int16

	packets, leastWait int // in this trimPeriod
}

func (j *jitterBuffer) write(s ivr.Sound) {
	j.mu.Lock()
	defer j.mu.Unlock()
	pcm, at := s.PCM[:min(len(s.PCM), maxBuffered-jitterDelay)], int(int32(s.Timestamp-j.next))
	if !j.anchored || s.SSRC != j.ssrc || at > maxBuffered-len(pcm) || at < 0 && len(j.pcm) == 0 {
		at, j.anchored, j.ssrc, j.next = jitterDelay, true, s.SSRC, s.Timestamp-jitterDelay
		j.pcm, j.packets = j.pcm[:0], 0
	}
	if at < 0 {
		return
	}
	j.pcm = append(j.pcm, make([]int16, max(0, at+len(pcm)-len(j.pcm)))...)
	copy(j.pcm[at:], pcm)
	j.trim(at)
}

// trim removes the delay that no packet of a period has needed.
func (j *jitterBuffer) trim(wait int) {
	if j.packets == 0 || wait < j.leastWait {
		j.leastWait = wait
	}
	if j.packets = (j.packets + 1) % trimPeriod; j.packets == 0 && j.leastWait > jitterDelay {
		j.advance(j.leastWait - jitterDelay)
	}
}

func (j *jitterBuffer) read(f *frame) {
	j.mu.Lock()
	defer j.mu.Unlock()
	clear(f[copy(f[:], j.pcm):])
	j.advance(frameSamples)
}

func (j *jitterBuffer) advance(samples int) {
	j.pcm = append(j.pcm[:0], j.pcm[min(samples, len(j.pcm)):]...)
	j.next += uint32(samples)
}
