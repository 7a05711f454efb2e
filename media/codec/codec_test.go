package codec

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/thesyncim/gopus"

	"bellwether/media/codec/tone"
)

var (
	names = []string{"PCMU", "PCMA", "G722", "opus"}
	rates = []int{Narrowband, Wideband}
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// sine returns a second of a tone at -12 dB.
func sine(hz float64, rate int) []int16 {
	pcm := make([]int16, rate)
	tone.NewGenerator(hz*tone.Rate/float64(rate), 8192).Fill(pcm)
	return pcm
}

func encodeAll(name string, rate int, pcm []int16) (payloads [][]byte) {
	e := must(NewEncoder(name, rate))
	for frame := range slices.Chunk(pcm, FrameSamples(rate)) {
		payloads = append(payloads, must(e.Encode(nil, frame)))
	}
	return payloads
}

func decodeAll(d Decoder, payloads [][]byte) (pcm []int16) {
	for _, p := range payloads {
		pcm = must(d.Decode(pcm, p))
	}
	return pcm
}

// wantSine checks that the second half of pcm is the tone of sine.
func wantSine(t *testing.T, what string, pcm []int16, hz float64, rate int) {
	t.Helper()
	d, _ := tone.Detect(pcm[len(pcm)/2:], []float64{hz * tone.Rate / float64(rate)})
	if d.SNR < 20 || math.Abs(d.Level+12) > 1.5 {
		t.Errorf("%s at %d Hz: got %+v", what, rate, d)
	}
}

func TestAToneSurvivesEveryCodecBetweenAnyRates(t *testing.T) {
	for _, name := range names {
		for _, from := range rates {
			payloads := encodeAll(name, from, sine(700, from))
			for _, to := range rates {
				pcm := decodeAll(must(NewDecoder(name, to)), payloads)
				if wantSine(t, name, pcm, 700, to); len(pcm) != to {
					t.Errorf("%s: a second has %d samples at %d Hz", name, len(pcm), to)
				}
			}
		}
	}
}

func TestResamplingKeepsTheTelephoneBandAndFoldsNothingIntoIt(t *testing.T) {
	wantSine(t, "up", new(Resampler).Convert(nil, sine(3400, Narrowband), Narrowband, Wideband), 3400, Wideband)
	var r Resampler
	var pcm []int16
	for odd := range slices.Chunk(sine(3400, Wideband), 33) {
		pcm = r.Convert(pcm, odd, Wideband, Narrowband)
	}
	wantSine(t, "down", pcm, 3400, Narrowband)
	if d, heard := tone.Detect(r.Convert(nil, sine(4700, Wideband), Wideband, Narrowband)[100:], []float64{3300}); heard {
		t.Errorf("4,700 Hz became %+v", d)
	}
}

func TestWrongArgumentsAreErrors(t *testing.T) {
	if _, err := NewEncoder("G729", Narrowband); err == nil {
		t.Error("G729 has an encoder")
	}
	if _, err := NewDecoder("opus", 44100); err == nil {
		t.Error("44.1 kHz has a decoder")
	}
	for _, name := range names {
		if got, err := must(NewEncoder(name, Wideband)).Encode([]byte("x"), make([]int16, 160)); err == nil || string(got) != "x" {
			t.Errorf("%s: half a frame gave %q, %v", name, got, err)
		}
	}
}

func TestAPanicOfTheOpusLibraryCostsOnePacket(t *testing.T) {
	payloads := encodeAll("opus", Narrowband, sine(700, Narrowband))
	broken := &opus{rate: Narrowband, decoder: new(gopus.Decoder), pcm: make([]int16, 960)}
	if _, err := broken.Decode(nil, nil); err == nil {
		t.Error("an empty payload was decoded")
	}
	var err error
	func() {
		defer broken.contain(&err)
		panic("index out of range")
	}()
	if !errors.Is(err, errPanic) {
		t.Fatalf("got %v", err)
	}
	wantSine(t, "after the panic", decodeAll(broken, payloads), 700, Narrowband)
}

func FuzzDecode(f *testing.F) {
	good := encodeAll("opus", Wideband, sine(700, Wideband))[9]
	f.Add(good, good[:len(good)/2], true)
	f.Add([]byte{0xff, 0xff, 0xff}, append([]byte{0x7c}, good...), false)
	f.Add(append([]byte{0xfc}, good...), []byte{0x03, 0x3f}, false)
	f.Fuzz(func(t *testing.T, first, second []byte, wide bool) {
		rate := map[bool]int{false: Narrowband, true: Wideband}[wide]
		for _, name := range names {
			d := must(NewDecoder(name, rate))
			for _, payload := range [][]byte{first, second} {
				if pcm, err := d.Decode(nil, payload); errors.Is(err, errPanic) || err != nil && len(pcm) > 0 {
					t.Fatalf("%s: %d samples, %v", name, len(pcm), err)
				}
			}
			if pcm, err := d.Decode(nil, good); len(pcm) == 0 {
				t.Fatalf("%s: the next payload gave %v", name, err)
			}
		}
	})
}
