package wav

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
)

func chunk(id string, content []byte) string {
	return id + string(le.AppendUint32(nil, uint32(len(content)))) + string(content)
}

func riff(chunks ...string) []byte {
	return []byte(chunk("RIFF", []byte("WAVE"+strings.Join(chunks, ""))))
}

func header(tag uint16, channels, rate, bits int) []byte {
	b := le.AppendUint32(le.AppendUint16(le.AppendUint16(nil, tag), uint16(channels)), uint32(rate))
	return le.AppendUint16(le.AppendUint16(le.AppendUint32(b, uint32(rate*channels*bits/8)), uint16(channels*bits/8)), uint16(bits))
}

// sine returns half a second at half of full scale.
func sine(hz float64, tag uint16, channels, rate, bits int) (data []byte) {
	for i := range rate / 2 * channels {
		x := 0.5 * math.Sin(2*math.Pi*hz*float64(i/channels)/float64(rate))
		switch {
		case tag == tagFloat && bits == 32:
			data = le.AppendUint32(data, math.Float32bits(float32(x)))
		case tag == tagFloat:
			data = le.AppendUint64(data, math.Float64bits(x))
		case tag == tagALaw:
			data = g711.PCMA.Encode(data, []int16{int16(x * 32767)})
		case tag == tagMuLaw:
			data = g711.PCMU.Encode(data, []int16{int16(x * 32767)})
		case bits == 8:
			data = append(data, byte(128.5+x*127))
		default:
			data = append(data, le.AppendUint32(nil, uint32(int32(x*math.MaxInt32)))[4-bits/8:]...)
		}
	}
	return data
}

func TestEveryEncodingAndRateKeepsPitchLevelAndLength(t *testing.T) {
	for _, f := range []struct {
		tag                  uint16
		channels, rate, bits int
	}{
		{tagPCM, 1, 8000, 8}, {tagPCM, 1, 11025, 16}, {tagPCM, 2, 44100, 16}, {tagPCM, 2, 96000, 24}, {tagPCM, 1, 22050, 32},
		{tagFloat, 2, 48000, 32}, {tagFloat, 1, 16000, 64}, {tagALaw, 1, 8000, 8}, {tagMuLaw, 2, 8000, 8},
	} {
		plain := header(f.tag, f.channels, f.rate, f.bits)
		extensible := slices.Concat(header(tagExtensible, f.channels, f.rate, f.bits), []byte{22, 0, 0, 0, 0, 0, 0, 0}, plain[:2], make([]byte, 14))
		data := chunk("data", sine(3000, f.tag, f.channels, f.rate, f.bits))
		for _, h := range [][]byte{plain, extensible} {
			pcm, err := Decode(riff(chunk("fmt ", h), data), time.Second)
			d, _ := tone.Detect(pcm, []float64{1000, 3000})
			if err != nil || len(pcm) < 3999 || len(pcm) > 4000 || d.Hz != 3000 || d.SNR < 30 || math.Abs(d.Level+6) > 0.5 {
				t.Errorf("%+v, header of %d bytes: %d samples, %+v, %v", f, len(h), len(pcm), d, err)
			}
		}
	}
}

func TestWhatLiesAbove4kHzIsFilteredOut(t *testing.T) {
	for _, hz := range []float64{4100, 5000, 15000} {
		pcm, err := Decode(riff(chunk("fmt ", header(tagPCM, 1, 44100, 16)), chunk("data", sine(hz, tagPCM, 1, 44100, 16))), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if peak := slices.Max(pcm[100 : len(pcm)-100]); peak > 16 { // 60 dB below the input
			t.Errorf("%.0f Hz leaves an alias of amplitude %d", hz, peak)
		}
	}
}

var (
	samples = []int16{1, -2, 300, -32768, 32767, 0, 7, 8}
	clean   = Encode(samples)
	fmtPart = string(clean[12:36])
	content = string(clean[44:])
)

func TestFilesAsProgramsWriteThem(t *testing.T) {
	for name, file := range map[string][]byte{
		"what Encode writes":            clean,
		"a padded chunk of odd size":    riff(fmtPart, chunk("LIST", []byte("odd"))+"\x00", "data\x10\x00\x00\x00"+content),
		"an unpadded chunk of odd size": riff(chunk("bext", []byte("odd")), fmtPart, "data\x10\x00\x00\x00"+content),
		"the data before the format":    riff("data\x10\x00\x00\x00"+content, fmtPart),
		"a tag after the data":          append(bytes.Clone(clean), "ID3\x04 anything"...),
		"ffmpeg into a pipe":            riff(fmtPart, "data\xff\xff\xff\xff"+content),
		"espeak-ng into a pipe":         riff(fmtPart, "data\x00\xf0\xff\x7f"+content),
		"a recorder that crashed":       riff(fmtPart, "data\x00\x00\x00\x00"+content+"\x01"),
	} {
		if got, err := Decode(file, time.Second); err != nil || !slices.Equal(got, samples) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestBrokenFilesAreRefusedWithTheCause(t *testing.T) {
	with := func(h []byte) []byte { return riff(chunk("fmt ", h), chunk("data", make([]byte, 9600))) }
	for want, file := range map[string][]byte{
		"is empty":            {},
		"is MP3, not WAV":     []byte("ID3\x04\x00\x00\x00\x00\x00\x23TSSE"),
		"no RIFF WAVE header": []byte("<html>not found</html>"),
		"4 bytes are missing": clean[:len(clean)-4],
		"no audio":            riff(fmtPart),
		"no complete format":  with([]byte{1, 0}),
		"encoded as MP3":      with(header(0x55, 1, 8000, 0)),
		"0x1 with 0 bits":     with(header(tagPCM, 1, 8000, 0)),
		"6 channels":          with(header(tagPCM, 6, 8000, 16)),
		"rate of 0 Hz":        with(header(tagPCM, 1, 0, 16)),
		"lasts 1.2 s":         with(header(tagPCM, 1, 8000, 8)),
		"larger than 32 MB":   make([]byte, MaxSize+1),
	} {
		if _, err := Decode(file, time.Second); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(clean)
	f.Add(riff(chunk("fmt ", header(tagFloat, 2, 11025, 32)), chunk("data", bytes.Repeat([]byte{0xff}, 200))))
	f.Fuzz(func(t *testing.T, file []byte) {
		pcm, err := Decode(file, time.Second)
		if err == nil && (len(pcm) == 0 || len(pcm) > g711.Rate) {
			t.Errorf("%d samples", len(pcm))
		}
	})
}
