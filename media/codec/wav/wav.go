// Package wav reads WAV files as 16-bit mono PCM at 8 kHz, and writes such files.
//
// It reads integer PCM of 8 to 32 bits, floating point, A-law and mu-law, also as
// WAVE_FORMAT_EXTENSIBLE, with one or two channels at 8 to 96 kHz. It reads no
// compressed format.
//
// Programs that write to a pipe cannot fill in the lengths, so a data chunk whose length
// is a placeholder extends to the end of the file. Any other file that ends early is
// refused. An error names the cause and quotes nothing of the file.
package wav

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"bellwether/media/codec/g711"
)

// MaxSize is the size of the largest file that Decode reads, in bytes.
const MaxSize = 32 << 20

// The format tags (RFC 2361).
const (
	tagPCM        = 1
	tagFloat      = 3
	tagALaw       = 6
	tagMuLaw      = 7
	tagExtensible = 0xfffe
)

var le = binary.LittleEndian

// Encode returns the WAV file of samples at 8 kHz.
func Encode(pcm []int16) []byte {
	size := uint32(2 * len(pcm))
	b := le.AppendUint32(append(make([]byte, 0, 44+size), "RIFF"...), 36+size)
	b = le.AppendUint32(append(b, "WAVEfmt "...), 16)
	b = le.AppendUint16(le.AppendUint16(b, tagPCM), 1)
	b = le.AppendUint32(le.AppendUint32(b, g711.Rate), 2*g711.Rate)
	b = le.AppendUint16(le.AppendUint16(b, 2), 16)
	b = le.AppendUint32(append(b, "data"...), size)
	for _, s := range pcm {
		b = le.AppendUint16(b, uint16(s))
	}
	return b
}

// Decode returns the audio of a file, which may last for limit at most.
func Decode(file []byte, limit time.Duration) ([]int16, error) {
	if len(file) > MaxSize {
		return nil, fmt.Errorf("the file is larger than %d MB; save it as mono at a lower rate", MaxSize>>20)
	}
	header, data, err := chunks(file)
	if err != nil {
		return nil, err
	}
	f, err := parseFormat(header)
	if err != nil {
		return nil, err
	}
	frames := len(data) / (f.width * f.channels)
	if err := CheckLength(frames, f.rate, limit); err != nil {
		return nil, err
	}
	mono := make([]float32, frames)
	for i := range frames * f.channels {
		mono[i/f.channels] += f.sample(data[i*f.width:]) / float32(f.channels)
	}
	return Resample(mono, f.rate), nil
}

// CheckLength refuses a number of samples at a rate that is next to none, or lasts longer than limit.
func CheckLength(samples, rate int, limit time.Duration) error {
	switch length := time.Duration(samples) * time.Second / time.Duration(rate); {
	case length < time.Millisecond:
		return errors.New("the WAV file has no audio")
	case length > limit:
		return fmt.Errorf("the audio lasts %.1f s; shorten it to %.0f s", length.Seconds(), limit.Seconds())
	}
	return nil
}

// otherFormats are the files that people take for WAV.
var otherFormats = []struct {
	offset      int
	magic, name string
}{
	{0, "ID3", "MP3"}, {0, "\xff\xfb", "MP3"}, {0, "\xff\xfa", "MP3"}, {0, "\xff\xf3", "MP3"}, {0, "\xff\xf2", "MP3"},
	{0, "\xff\xe3", "MP3"}, {0, "OggS", "Ogg"}, {0, "fLaC", "FLAC"}, {4, "ftyp", "MP4 or M4A"}, {0, "FORM", "AIFF"},
	{0, "\x1a\x45\xdf\xa3", "WebM"}, {0, ".snd", "Sun AU"}, {0, "#!AMR", "AMR"}, {0, "RIFX", "big-endian RIFX"}, {0, "RF64", "RF64"},
	{0, "\xff\xe2", "MP3"}, {0, "\xff\xf1", "AAC"}, {0, "\xff\xf9", "AAC"}, {0, "\x30\x26\xb2\x75", "WMA"},
}

// OtherFormat names the format of an audio file that is not WAV; "" if it knows none.
func OtherFormat(file []byte) string {
	for _, f := range otherFormats {
		if len(file) > f.offset && bytes.HasPrefix(file[f.offset:], []byte(f.magic)) {
			return f.name
		}
	}
	return ""
}

// chunks returns the contents of the format chunk and of the data chunk.
func chunks(file []byte) (header, data []byte, err error) {
	if name := OtherFormat(file); name != "" {
		return nil, nil, fmt.Errorf("the file is %s, not WAV; convert it to WAV with 16-bit PCM", name)
	}
	switch {
	case len(file) == 0:
		return nil, nil, errors.New("the file is empty")
	case len(file) < 12 || string(file[:4]) != "RIFF" || string(file[8:12]) != "WAVE":
		return nil, nil, errors.New("the file is not WAV: it has no RIFF WAVE header")
	}
	for rest := file[12:]; len(rest) >= 8 && (header == nil || data == nil); {
		id, size := string(rest[:4]), int64(le.Uint32(rest[4:]))
		rest = rest[8:]
		if id == "data" && (size == 0 || size >= 0x7f000000) {
			size = int64(len(rest))
		}
		if size > int64(len(rest)) {
			return nil, nil, fmt.Errorf("the WAV file is truncated: %d bytes are missing", size-int64(len(rest)))
		}
		switch id {
		case "fmt ":
			header = rest[:size]
		case "data":
			data = rest[:size]
		}
		// A chunk of odd size is padded, but not by every program. No ID begins with 0.
		if rest = rest[size:]; size%2 == 1 && len(rest) > 0 && rest[0] <= ' ' {
			rest = rest[1:]
		}
	}
	if len(header) < 16 {
		return nil, nil, errors.New("the WAV file has no complete format chunk")
	}
	return header, data, nil
}

type format struct {
	channels, rate int
	width          int                  // bytes of one sample
	sample         func([]byte) float32 // on the scale of 16 bits
}

func parseFormat(h []byte) (format, error) {
	tag, bits := le.Uint16(h), int(le.Uint16(h[14:]))
	if tag == tagExtensible && len(h) >= 26 {
		tag = le.Uint16(h[24:])
	}
	f := format{channels: int(le.Uint16(h[2:])), rate: int(le.Uint32(h[4:])), width: (bits + 7) / 8}
	if f.channels < 1 || f.channels > 2 {
		return f, fmt.Errorf("the WAV file has %d channels; save it as mono or stereo", f.channels)
	}
	if f.rate < g711.Rate || f.rate > 96000 {
		return f, fmt.Errorf("the WAV file has a rate of %d Hz; save it at 8 to 96 kHz", f.rate)
	}
	if tag == tagPCM && bits == 24 && int(le.Uint16(h[12:])) == 4*f.channels { // arecord's S24_LE
		f.width, f.sample = 4, func(b []byte) float32 { return float32(int32(le.Uint32(b)<<8)) / 65536 }
		return f, nil
	}
	switch width := f.width; {
	case tag == tagPCM && width == 1:
		f.sample = func(b []byte) float32 { return (float32(b[0]) - 128) * 256 }
	case tag == tagPCM && width >= 2 && width <= 4:
		f.sample = func(b []byte) float32 { return float32(int16(le.Uint16(b[width-2:]))) }
	case tag == tagFloat && bits == 32:
		f.sample = func(b []byte) float32 { return scale(float64(math.Float32frombits(le.Uint32(b)))) }
	case tag == tagFloat && bits == 64:
		f.sample = func(b []byte) float32 { return scale(math.Float64frombits(le.Uint64(b))) }
	case tag == tagALaw && bits == 8:
		f.sample = expand(g711.PCMA)
	case tag == tagMuLaw && bits == 8:
		f.sample = expand(g711.PCMU)
	default:
		name := map[uint16]string{2: "ADPCM", 0x11: "ADPCM", 0x31: "GSM", 0x55: "MP3"}[tag]
		if name == "" {
			name = fmt.Sprintf("format %#x with %d bits", tag, bits)
		}
		return f, fmt.Errorf("the WAV file is encoded as %s; save it as 16-bit PCM", name)
	}
	return f, nil
}

func scale(x float64) float32 {
	if math.IsNaN(x) {
		return 0
	}
	return float32(32768 * max(-1, min(1, x)))
}

func expand(law g711.Law) func([]byte) float32 {
	var pcm [1]int16
	return func(b []byte) float32 { return float32(law.Decode(pcm[:0], b[:1])[0]) }
}
