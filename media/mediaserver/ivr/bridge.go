package ivr

import (
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/amr"
)

// Leg is the audio of a call as a mixer uses it. A Session is one.
type Leg interface {
	// Bridge gives the audio to a mixer for the rest of the call; no clip may follow. hear gets
	// what the caller says at codec.Wideband, and nothing while the caller holds the call. It
	// must not block or use the Leg.
	Bridge(hear func(Sound))
	// Codec returns package codec's name for what the caller gets; "" while the caller holds the call.
	Codec() string
	// Send follows Bridge once for each frame. Without a payload, or with one of a codec that
	// is no longer in use, only the frame's time passes.
	Send(codec string, payload []byte)
}

var _ Leg = (*Session)(nil)

// Bridge implements Leg.
func (s *rtpSession) Bridge(hear func(Sound)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bridged, s.encoder, s.inbound = true, nil, inbound{rate: codec.Wideband, hear: hear}
}

// Codec implements Leg.
func (s *rtpSession) Codec() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.media.sends {
		return ""
	}
	return s.encoding()
}

func (s *rtpSession) encoding() string { return amr.SingleMode(s.media.audio.Encoding(), s.request) }

// Send implements Leg.
func (s *Session) Send(codec string, payload []byte) {
	serving := s.call.Err() == nil && s.endpoint.Serving()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !serving || !s.media.sends || codec != s.encoding() {
		payload = nil
	}
	s.transmit(payload)
}

// Pace calls frame for every 20 ms, until that reports false or done is closed. After a stall of
// the process, all but the last few frames are late, and should not be sent.
func Pace(done <-chan struct{}, frame func(late bool) bool) {
	began, ticker := time.Now(), time.NewTicker(frameTime)
	defer ticker.Stop()
	for frames := 0; ; {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		for due := int(time.Since(began) / frameTime); frames < due; frames++ {
			if !frame(due-frames > catchUp) {
				return
			}
		}
	}
}
