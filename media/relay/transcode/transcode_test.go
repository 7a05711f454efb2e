package transcode

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const pcmu, pcma, g722, opus Codec = 0, 1, 2, 3

var quiet = slog.New(slog.DiscardHandler)

func TestMain(m *testing.M) {
	UseChildProcess()
	os.Exit(m.Run())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func encode(c Codec, rate int, pcm []int16) (payloads [][]byte) {
	e := must(codec.NewEncoder(codecs[c].name, rate))
	for frame := range slices.Chunk(pcm, codec.FrameSamples(rate)) {
		payloads = append(payloads, must(e.Encode(nil, frame)))
	}
	return payloads
}

// toneIn returns 30 frames.
func toneIn(c Codec) [][]byte {
	pcm := make([]int16, 30*160)
	tone.NewGenerator(440, 8000).Fill(pcm)
	return encode(c, codec.Narrowband, pcm)
}

func converted(from, to Codec, ms int, payloads [][]byte) []Frame {
	var s stream
	var batch []byte
	for i, p := range payloads {
		batch = s.convert(batch, Frame{From: from, To: to, Timestamp: uint32(i * ms * codecs[to].clock / 1000), Payload: p}, time.Unix(1, 0))
	}
	return slices.Collect(frames(batch))
}

func wantTone(t *testing.T, got []Frame, count int) {
	t.Helper()
	last := got[len(got)-1]
	var pcm []int16
	d := must(codec.NewDecoder(codecs[last.To].name, codec.Narrowband))
	for _, f := range got {
		pcm = must(d.Decode(pcm, f.Payload))
	}
	found, _ := tone.Detect(pcm[len(pcm)-800:], []float64{440})
	if len(pcm) != 160*count || found.SNR < 15 || int(last.Timestamp) != 29*codec.FrameSamples(codecs[last.To].clock) {
		t.Errorf("%v to %v: %d frames up to %d, with %+v", codecs[last.From], codecs[last.To], len(got), last.Timestamp, found)
	}
}

func TestEveryPairKeepsATone(t *testing.T) {
	for from := range opus + 1 {
		for to := range opus + 1 {
			wantTone(t, converted(from, to, 20, toneIn(from)), 30)
		}
	}
}

func TestAnyPacketTimeBecomes20ms(t *testing.T) {
	for _, from := range []Codec{pcmu, g722} {
		for _, ms := range []int{10, 30, 60} {
			wantTone(t, converted(from, opus, ms, slices.Collect(slices.Chunk(bytes.Join(toneIn(from), nil), 8*ms))), 30)
		}
	}
}

func TestDamagedOpusCostsItsFrame(t *testing.T) {
	payloads := toneIn(opus)
	payloads[3], payloads[5] = []byte{0xff, 0xff, 0xff}, nil
	wantTone(t, converted(opus, pcma, 20, payloads), 28)
}

func TestAStreamGetsBoundedTime(t *testing.T) {
	if got := len(converted(pcmu, pcma, 20, slices.Repeat(toneIn(pcmu), 20))); got != maxFrames {
		t.Errorf("%d frames in one second", got)
	}
}

func startWith(t *testing.T, f func() (*child, error)) {
	start = f
	t.Cleanup(func() { start = startProcess })
}

func TestAKilledChildIsReplaced(t *testing.T) {
	var latest, answering atomic.Pointer[child]
	startWith(t, func() (*child, error) {
		c, err := startProcess()
		latest.Store(c)
		return c, err
	})
	c := New(func(Frame) { answering.Store(latest.Load()) }, quiet)
	defer c.Close()
	var killed *child
	for range 2 {
		eventually.True(t, soak.HangTimeout, "a new child converts", func() bool {
			c.Convert(Frame{From: pcmu, To: g722, Payload: make([]byte, 160)})
			return answering.Load() != killed
		})
		killed = answering.Load()
		killed.kill()
	}
}

func TestAHungChildBlocksNobodyAndIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		startWith(t, func() (*child, error) {
			near, _ := net.Pipe()
			start = startGoroutine
			return &child{near, near, func() { _ = near.Close() }, func() {}}, nil
		})
		var got atomic.Int32
		c, f := New(func(Frame) { got.Add(1) }, quiet), Frame{From: pcmu, To: g722, Payload: make([]byte, 160)}
		defer c.Close()
		for n := 0; c.Convert(f); n += len(f.Payload) {
			if n > 2*maxQueue {
				t.Fatal("the queue has no bound")
			}
		}
		time.Sleep(hangTimeout + time.Second)
		c.Convert(f)
		if time.Sleep(time.Second); got.Load() != 1 {
			t.Errorf("got %d frames, want only the fresh one", got.Load())
		}
	})
}

func TestAChildThatCannotStartIsLoggedOnceAndTriedAgain(t *testing.T) {
	for cause, broken := range map[string]func() (*child, error){
		"permission denied": func() (*child, error) { return nil, os.ErrPermission },
		"first answer: EOF": func() (*child, error) { return &child{new(bytes.Buffer), new(bytes.Buffer), func() {}, func() {}}, nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			repaired := time.Now().Add(time.Minute)
			startWith(t, func() (*child, error) {
				if time.Now().Before(repaired) {
					return broken()
				}
				return startGoroutine()
			})
			var log bytes.Buffer
			c := New(func(Frame) {}, slog.New(slog.NewTextHandler(&log, nil)))
			c.Check()
			for _, want := range []bool{true, false} {
				if time.Sleep(40 * time.Second); c.Down() != want {
					t.Errorf("%s: down is not %t", cause, want)
				}
			}
			if c.Close(); bytes.Count(log.Bytes(), []byte(cause)) != 1 {
				t.Errorf("want %q once in:\n%s", cause, &log)
			}
		})
	}
}

func FuzzBatch(f *testing.F) {
	f.Add(Frame{From: opus, To: g722, Payload: toneIn(opus)[2]}.appendTo(Frame{From: g722, Payload: []byte{1}}.appendTo(nil)))
	f.Fuzz(func(t *testing.T, batch []byte) {
		var out bytes.Buffer
		_ = serve(bytes.NewReader(appendBatch(nil, batch)), &out) // ends with its input
		if _, err := readBatch(&out, nil); err != nil {
			t.Fatal(err)
		}
	})
}

// cpuTime includes the children that have ended.
func cpuTime() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		must(0, syscall.Getrusage(who, &usage))
		sum += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return sum
}

// BenchmarkCalls converts speech both ways in real time, for as many calls as codec.Cost gives half a
// core. It counts the processor time of both processes.
func BenchmarkCalls(b *testing.B) { benchmarkCalls(b, opus, g722) }

func benchmarkCalls(b *testing.B, all ...Codec) {
	speech := new(codec.Resampler).Convert(nil, g711.PCMU.Decode(nil, prompt.MessageMenu.Audio()[:4*g711.Rate]), codec.Narrowband, codec.Wideband)
	for _, wide := range all {
		b.Run(codecs[wide].name+" with PCMA", func(b *testing.B) {
			pair, said := [2]Codec{wide, pcma}, [2][][]byte{encode(wide, codec.Wideband, speech), encode(pcma, codec.Wideband, speech)}
			streams, sent, got := 2*(codec.Core/2/codec.Cost(codecs[wide].name)), 0, new(atomic.Int64)
			before, began := cpuTime(), time.Now()
			c := New(func(Frame) { got.Add(1) }, quiet)
			for n := 0; b.Loop(); n++ {
				for i := range streams {
					time.Sleep(time.Until(began.Add((time.Duration(sent) * codec.FrameTime / time.Duration(streams)).Truncate(time.Millisecond))))
					to, payloads := pair[1-i%2], said[i%2]
					c.Convert(Frame{uint32(i/2 + i%2*streams), pair[i%2], to, uint32(n * codec.FrameSamples(codecs[to].clock)), payloads[(n+i)%len(payloads)], 0})
					sent++
				}
			}
			time.Sleep(10 * codec.FrameTime)
			lost := sent - int(got.Load())
			for wait := 0; wait < 250 && int(got.Load()) < sent; wait++ { // on a busy machine, late frames have cost time too
				time.Sleep(codec.FrameTime)
			}
			c.Close()
			b.ReportMetric(float64(got.Load())/2*codec.FrameTime.Seconds()/(cpuTime()-before).Seconds(), "calls/core")
			b.ReportMetric(float64(lost), "lost")
		})
	}
}
