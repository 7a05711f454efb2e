package codec

import (
	"errors"
	"fmt"

	"github.com/thesyncim/gopus"
)

const (
	opusComplexity = 1
	opusMaxPayload = 1275 // bytes of a frame (RFC 6716 §3.2.1)
	opusMaxFrames  = 6    // a packet lasts 120 ms at most (RFC 6716 §3.2.5)
)

var (
	errEmpty = errors.New("decode Opus: the payload is empty")
	errPanic = errors.New("the Opus library has failed")
)

// opus is the only user of the library. It makes the library's state at the first frame, and
// again after a panic.
type opus struct {
	rate    int
	encoder *gopus.Encoder
	decoder *gopus.Decoder
	payload []byte
	pcm     []int16
}

func (o *opus) Encode(dst []byte, frame []int16) ([]byte, error) {
	if len(frame) != FrameSamples(o.rate) {
		return dst, errFrame
	}
	n, err := o.encode(frame)
	if err != nil {
		return dst, fmt.Errorf("encode Opus: %w", err)
	}
	return append(dst, o.payload[:n]...), nil
}

func (o *opus) encode(frame []int16) (n int, err error) {
	defer o.contain(&err)
	if o.encoder == nil {
		e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: o.rate, Channels: 1, Application: gopus.ApplicationVoIP})
		if err != nil {
			return 0, err
		}
		bitrate := 8000 + o.rate // 16 or 24 kbit/s
		if err := errors.Join(e.SetComplexity(opusComplexity), e.SetBitrate(bitrate), e.SetFrameSize(len(frame)), e.SetSignal(gopus.SignalVoice)); err != nil {
			return 0, err
		}
		o.encoder, o.payload = e, make([]byte, opusMaxPayload)
	}
	return o.encoder.EncodeInt16(frame, o.payload)
}

func (o *opus) Decode(dst []int16, payload []byte) ([]int16, error) {
	if len(payload) == 0 { // the library would conceal a loss
		return dst, errEmpty
	}
	pcm, err := o.decode(payload)
	if err != nil {
		return dst, fmt.Errorf("decode Opus: %w", err)
	}
	return append(dst, pcm...), nil
}

func (o *opus) decode(payload []byte) (pcm []int16, err error) {
	defer o.contain(&err)
	if o.decoder == nil {
		if o.decoder, err = gopus.NewDecoder(gopus.DefaultDecoderConfig(o.rate, 1)); err != nil {
			return nil, err
		}
		o.pcm = make([]int16, opusMaxFrames*FrameSamples(o.rate))
	}
	n, err := o.decoder.DecodeInt16(payload, o.pcm)
	return o.pcm[:n], err
}

// contain, when deferred, turns a panic into an error and discards the library's state.
func (o *opus) contain(err *error) {
	if cause := recover(); cause != nil {
		o.encoder, o.decoder, *err = nil, nil, fmt.Errorf("%w: %v", errPanic, cause)
	}
}
