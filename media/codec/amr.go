package codec

import "bellwether/media/codec/amr"

// adaptive is AMR or AMR-WB.
type adaptive struct {
	rate, native int
	stream       *amr.Stream
	resampler    Resampler
	pcm          []int16 // at the native rate
}

// RequestMode passes the receiver's mode request to an encoder of AMR. Others have no modes.
func RequestMode(e Encoder, r amr.Request) {
	if a, ok := e.(*adaptive); ok {
		a.stream.Request = r
	}
}

func (a *adaptive) Encode(dst []byte, frame []int16) ([]byte, error) {
	if len(frame) != FrameSamples(a.rate) {
		return dst, errFrame
	}
	a.pcm = a.resampler.Convert(a.pcm[:0], frame, a.rate, a.native)
	return a.stream.Encode(dst, a.pcm)
}

func (a *adaptive) Decode(dst []int16, payload []byte) (_ []int16, err error) {
	if a.pcm, err = a.stream.Decode(a.pcm[:0], payload); err != nil {
		return dst, err
	}
	return a.resampler.Convert(dst, a.pcm, a.native, a.rate), nil
}
