package codec_test

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/mediaserver/ivr/prompt"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// speech returns four seconds at codec.Wideband.
func speech() []int16 {
	return new(codec.Resampler).Convert(nil, g711.PCMU.Decode(nil, prompt.MessageMenu.Audio()[:4*g711.Rate]), codec.Narrowband, codec.Wideband)
}

func payloadsOf(name string, wideband []int16) (payloads [][]byte) {
	e := must(codec.NewEncoder(name, codec.Wideband))
	for frame := range slices.Chunk(wideband, codec.FrameSamples(codec.Wideband)) {
		payloads = append(payloads, must(e.Encode(nil, frame)))
	}
	return payloads
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkTranscodedCall converts 20 ms of speech in both directions, for 100 calls in turn.
func BenchmarkTranscodedCall(b *testing.B) {
	for _, name := range []string{"opus", "G722"} {
		b.Run(name+" with PCMA", func(b *testing.B) {
			said := map[string][][]byte{name: payloadsOf(name, speech()), "PCMA": payloadsOf("PCMA", speech())}
			var pcm []int16
			var payload []byte
			direction := func(from, to string, frame int) func() {
				d, e := must(codec.NewDecoder(from, codec.Narrowband)), must(codec.NewEncoder(to, codec.Narrowband))
				return func() {
					frame = (frame + 1) % len(said[from])
					pcm = must(d.Decode(pcm[:0], said[from][frame]))
					payload = must(e.Encode(payload[:0], pcm))
				}
			}
			var calls [100][2]func()
			for i := range calls {
				calls[i] = [2]func(){direction(name, "PCMA", 2*i), direction("PCMA", name, 2*i)}
				calls[i][0]() // the first frame allocates
				calls[i][1]()
			}
			before := cpuTime(b)
			for i := 0; b.Loop(); i++ {
				for _, convert := range calls[i%len(calls)] {
					convert()
				}
			}
			b.ReportMetric(float64(b.N)*codec.FrameTime.Seconds()/(cpuTime(b)-before).Seconds(), "calls/core")
		})
	}
}
