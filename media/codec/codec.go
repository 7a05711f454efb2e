// Package codec converts between mono 16-bit PCM and the RTP payloads of PCMU, PCMA, G722, opus,
// AMR and AMR-WB. The names of the last two may have parameters; see amr.Parse.
//
// The caller chooses the rate of the PCM, whatever the codec's own. An Encoder or Decoder
// serves one stream, on one goroutine at a time; its state need not be replicated, since a new
// one converges within a few frames. A damaged payload is an error, never a panic, and the next
// one is decoded again. RTP, SDP and jitter buffers are left to the caller.
package codec

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"bellwether/media/codec/amr"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/g722"
)

// The rates of PCM, in Hz.
const (
	Narrowband = g711.Rate
	Wideband   = g722.Rate
)

// FrameTime is the duration of what an Encoder takes.
const FrameTime = 20 * time.Millisecond

// FrameSamples returns the length of a frame at a rate of PCM or of an RTP clock.
func FrameSamples(rate int) int { return rate / int(time.Second/FrameTime) }

// Encoder makes the payloads of one stream.
type Encoder interface {
	// Encode appends the payload for one frame to dst. With an error it returns dst as it was.
	Encode(dst []byte, frame []int16) ([]byte, error)
}

// Decoder reads the payloads of one stream, in their order.
type Decoder interface {
	// Decode appends the samples of a payload, which may be shorter or longer than a frame,
	// to dst. With an error it returns dst as it was.
	Decode(dst []int16, payload []byte) ([]int16, error)
}

var errFrame = errors.New("encode audio: the frame is not 20 ms long")

// NewEncoder returns an encoder for an RTP encoding name, in any case, that takes PCM at the
// rate Narrowband or Wideband.
func NewEncoder(name string, rate int) (Encoder, error) { return newCoder(name, rate) }

// NewDecoder returns a decoder for an RTP encoding name, in any case, that gives PCM at the
// rate Narrowband or Wideband.
func NewDecoder(name string, rate int) (Decoder, error) { return newCoder(name, rate) }

// coder is used in one direction only.
type coder interface {
	Encoder
	Decoder
}

func newCoder(name string, rate int) (coder, error) {
	if rate != Narrowband && rate != Wideband {
		return nil, fmt.Errorf("open a codec: the rate is %d Hz, not %d or %d", rate, Narrowband, Wideband)
	}
	switch strings.ToLower(name) {
	case "pcmu":
		return &waveform{rate: rate, native: g711.Rate, encode: g711.PCMU.Encode, decode: g711.PCMU.Decode}, nil
	case "pcma":
		return &waveform{rate: rate, native: g711.Rate, encode: g711.PCMA.Encode, decode: g711.PCMA.Decode}, nil
	case "g722":
		return &waveform{rate: rate, native: g722.Rate, encode: new(g722.Encoder).Encode, decode: new(g722.Decoder).Decode}, nil
	case "opus":
		return &opus{rate: rate}, nil
	}
	if f, ok := amr.Parse(name); ok {
		return &adaptive{rate: rate, native: f.Rate(), stream: amr.NewStream(f)}, nil
	}
	return nil, fmt.Errorf("open a codec: %q is not PCMU, PCMA, G722, opus, AMR or AMR-WB", name)
}

// waveform is a codec with a fixed rate, for which every payload is valid.
type waveform struct {
	rate, native int
	encode       func([]byte, []int16) []byte
	decode       func([]int16, []byte) []int16
	resampler    Resampler
	pcm          []int16 // at the native rate
}

func (w *waveform) Encode(dst []byte, frame []int16) ([]byte, error) {
	if len(frame) != FrameSamples(w.rate) {
		return dst, errFrame
	}
	w.pcm = w.resampler.Convert(w.pcm[:0], frame, w.rate, w.native)
	return w.encode(dst, w.pcm), nil
}

func (w *waveform) Decode(dst []int16, payload []byte) ([]int16, error) {
	w.pcm = w.decode(w.pcm[:0], payload)
	return w.resampler.Convert(dst, w.pcm, w.native, w.rate), nil
}
