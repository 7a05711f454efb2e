//go:build integration || soak

package codec_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4/pkg/media/oggreader"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"

	"bellwether/media/codec"
	"bellwether/media/codec/tone"
)

const rawWideband = "-f s16le -ar 16000 -ac 1"

func ffmpeg(t *testing.T, from, to string, input []byte) []byte {
	t.Helper()
	var complaint bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v error "+from+" -i - "+to+" -")...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v: %s", cmd, err, &complaint)
	}
	return output
}

func raw(pcm []int16) []byte { return must(binary.Append(nil, binary.LittleEndian, pcm)) }

// likeness returns the correlation of a second in the middle of got with want, at the best delay.
func likeness(got, want []int16) (best float64) {
	const second = codec.Wideband
	for delay := -second / 10; delay < second/10; delay++ {
		var product, g2, w2 float64
		for i := second; i < 2*second; i += 5 {
			g, w := float64(got[i+delay]), float64(want[i])
			product, g2, w2 = product+g*w, g2+g*g, w2+w*w
		}
		best = max(best, product/math.Sqrt(g2*w2))
	}
	return best
}

func TestG722EqualsThatOfFFmpeg(t *testing.T) {
	higherBand := make([]int16, codec.Wideband)
	tone.NewGenerator(6100*tone.Rate/codec.Wideband, 9000).Fill(higherBand)
	pcm := append(speech(), higherBand...)
	theirs := ffmpeg(t, rawWideband, "-f g722", raw(pcm))
	if !bytes.Equal(slices.Concat(payloadsOf("G722", pcm)...), theirs) {
		t.Error("the encoders differ")
	}
	if ours := must(must(codec.NewDecoder("G722", codec.Wideband)).Decode(nil, theirs)); !bytes.Equal(raw(ours), ffmpeg(t, "-f g722", rawWideband, theirs)) {
		t.Error("the decoders differ")
	}
}

func TestFFmpegDecodesOurOpus(t *testing.T) {
	var file bytes.Buffer
	ogg := must(oggwriter.NewWith(&file, 48000, 1))
	for i, payload := range payloadsOf("opus", speech()) {
		if err := ogg.WriteRTP(&rtp.Packet{Timestamp: uint32(960 * i), Payload: payload}); err != nil {
			t.Fatal(err)
		}
	}
	output := ffmpeg(t, "-f ogg", rawWideband, file.Bytes())
	pcm := make([]int16, len(output)/2)
	must(binary.Decode(output, binary.LittleEndian, pcm))
	if got := likeness(pcm, speech()); math.IsNaN(got) || got < 0.85 {
		t.Errorf("the correlation with the speech is %.2f", got)
	}
}

func TestWeDecodeTheOpusOfFFmpeg(t *testing.T) {
	for ms, options := range map[int]string{
		10: "-application lowdelay -b:a 96k -ac 2", // CELT, in stereo
		20: "-application voip -b:a 32k",           // hybrid
		60: "-application voip -b:a 20k -cutoff 8000",
	} {
		duration := strconv.Itoa(ms)
		file := ffmpeg(t, rawWideband, "-ar 48000 -c:a libopus "+options+" -frame_duration "+duration+" -f ogg -page_duration 1", raw(speech()))
		for _, rate := range []int{codec.Narrowband, codec.Wideband} {
			ogg, _, err := oggreader.NewWith(bytes.NewReader(file))
			if err != nil {
				t.Fatal(err)
			}
			var pcm []int16
			for d := must(codec.NewDecoder("opus", rate)); len(pcm) < 3*rate; {
				if page, _, err := ogg.ParseNextPage(); err != nil {
					t.Fatal(err)
				} else if !bytes.HasPrefix(page, []byte("OpusTags")) {
					pcm = must(d.Decode(pcm, page))
				}
			}
			if got := likeness(new(codec.Resampler).Convert(nil, pcm, rate, codec.Wideband), speech()); math.IsNaN(got) || got < 0.85 {
				t.Errorf("%s at %d Hz: the correlation with the speech is %.2f", options, rate, got)
			}
		}
	}
}
