package audiofile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hajimehoshi/go-mp3"

	"bellwether/media/codec/wav"
)

var errDamagedMP3 = errors.New("the MP3 file is damaged or truncated; save it again")

// decodeMP3 gives go-mp3 only whole frames: it takes tags for audio, and a cut for the end.
func decodeMP3(file []byte, limit time.Duration) (pcm []int16, err error) {
	frames, err := splitFrames(file)
	if err != nil {
		return nil, err
	}
	first := frames[0]
	samples := len(frames) * first.samples()
	if err := wav.CheckLength(samples, first.rate(), limit); err != nil {
		return nil, err
	}
	stream := slices.Concat(frames...)
	if !first.mpeg1() {
		if stream, err = repack(frames); err != nil {
			return nil, err
		}
	}
	defer func() {
		if recover() != nil { // go-mp3 indexes its tables with values of the file
			pcm, err = nil, errDamagedMP3
		}
	}()
	stereo := make([]byte, 4*samples)
	decoder, err := mp3.NewDecoder(bytes.NewBuffer(stream))
	if err == nil {
		_, err = io.ReadFull(decoder, stereo)
	}
	if err != nil {
		return nil, errDamagedMP3
	}
	mono := make([]float32, samples)
	for i := range 2 * samples {
		mono[i/2] += float32(int16(binary.LittleEndian.Uint16(stereo[2*i:]))) / 2
	}
	return wav.Resample(mono, first.rate()), nil
}

// repack moves the audio of MPEG-2 and MPEG-2.5 into unpadded MPEG-2 frames of 160 kbit/s.
// go-mp3 loses the last byte of some padded frames, which turns speech into noise. It also
// refuses MPEG-2.5, whose 11.025 and 12 kHz have the bands of MPEG-2 at 16 kHz.
func repack(frames []frame) (stream frame, _ error) {
	const noCRC, topBitrate, rate16k, maxBack = 0xf3, 0xe0, 0x08, 255
	var source []byte // the main data of all frames
	var starts []int  // of each frame's own in source; it may lie in earlier frames
	for _, f := range frames {
		side, data := f.parts()
		starts, source = append(starts, len(source)-int(side[0])), append(source, data...)
	}
	var heads []frame // header and side information
	var packed []byte
	used := 0
	for i, f := range frames {
		side, data := f.parts()
		head := append(frame{0xff, noCRC, topBitrate | f[2]&0x0c, f[3]}, side...)
		if f.rate() < 16000 {
			head[2] = topBitrate | rate16k
		}
		if f.rate() == 8000 || len(data) > head.size()-len(head) {
			return nil, needsFFmpeg("MP3 of a rare rate")
		}
		end := len(source)
		if i+1 < len(frames) {
			end = starts[i+1]
		}
		used = max(used, len(packed)-maxBack)
		head[4] = byte(len(packed) - used)
		packed = append(packed, make([]byte, head.size()-len(head))...)
		if starts[i] < 0 || end < starts[i] { // an editor has cut its data off
			clear(head[5:])
		} else {
			used += copy(packed[used:], source[starts[i]:end])
		}
		heads = append(heads, head)
	}
	for _, head := range heads {
		n := head.size() - len(head)
		stream, packed = append(append(stream, head...), packed[:n]...), packed[n:]
	}
	return stream, nil
}
