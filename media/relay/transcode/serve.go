package transcode

import (
	"bufio"
	"io"
	"maps"
	"runtime"
	"sync"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/amr"
)

const (
	maxFrames   = 150 // that a stream gets in a second: three times real time
	forgetAfter = 10 * time.Second
)

// serve answers each batch with one batch, until a pipe fails.
func serve(r io.Reader, w io.Writer) (err error) {
	lanes := make([]lane, runtime.GOMAXPROCS(0)*3/4+1) // more than codec.ProcessBudget fills
	var in, results, out []byte
	reported := amr.Failed()
	for r = bufio.NewReaderSize(r, maxQueue); err == nil; {
		if in, err = readBatch(r, in); err != nil {
			break
		}
		count, now := 0, time.Now()
		for f := range frames(in) {
			l := &lanes[f.Stream%uint32(len(lanes))]
			l.in, count = append(l.in, f), count+1
		}
		var wg sync.WaitGroup
		for i := range lanes {
			if count > serialFrames {
				wg.Go(func() { lanes[i].run(now) })
			} else {
				lanes[i].run(now)
			}
		}
		wg.Wait()
		failed := amr.Failed()
		results, reported = appendFailures(results[:0], failed, reported), failed
		for i := range lanes {
			results = append(results, lanes[i].out...)
		}
		out = appendBatch(out[:0], results)
		_, err = w.Write(out)
	}
	return err
}

// serialFrames is the largest batch that is not worth waking other processors.
const serialFrames = 64

// lane has the streams that one goroutine converts.
type lane struct {
	streams map[uint32]*stream
	swept   time.Time
	in      []Frame
	out     []byte
}

func (l *lane) run(now time.Time) {
	if l.streams == nil {
		l.streams = map[uint32]*stream{}
	}
	if now.Sub(l.swept) > forgetAfter {
		maps.DeleteFunc(l.streams, func(_ uint32, s *stream) bool { return now.Sub(s.second) > forgetAfter })
		l.swept = now
	}
	l.out = l.out[:0]
	for _, f := range l.in {
		s := l.streams[f.Stream]
		if s == nil {
			s = new(stream)
			l.streams[f.Stream] = s
		}
		l.out = s.convert(l.out, f, now)
	}
	l.in = l.in[:0]
}

// stream is one direction of a call.
type stream struct {
	to       Codec
	rate     int // of pcm
	encoder  codec.Encoder
	decoders [len(codecs)]codec.Decoder // a peer may change between the codecs of its answer
	decodes  [len(codecs)]Codec

	pcm       []int16 // less than a frame
	timestamp uint32  // of pcm
	payload   []byte

	second time.Time // in which frames counts
	frames int
}

// convert appends to a batch the frames that f completes.
func (s *stream) convert(batch []byte, f Frame, now time.Time) []byte {
	if now.Sub(s.second) >= time.Second {
		s.second, s.frames = now, 0
	}
	if s.frames >= maxFrames {
		return batch
	}
	s.open(f)
	codec.RequestMode(s.encoder, f.Request)
	clock, size := codecs[f.To.index()].clock, codec.FrameSamples(s.rate)
	if f.Timestamp != s.timestamp+uint32(len(s.pcm)*clock/s.rate) { // after a loss or a pause
		s.pcm, s.timestamp = s.pcm[:0], f.Timestamp
	}
	pcm, err := s.decoders[f.From.index()].Decode(s.pcm, f.Payload)
	if err != nil {
		s.frames++
		return batch
	}
	rest := pcm
	for ; len(rest) >= size; rest = rest[size:] {
		if s.payload, err = s.encoder.Encode(s.payload[:0], rest[:size]); err == nil {
			f.Timestamp, f.Payload = s.timestamp, s.payload
			batch = f.appendTo(batch)
		}
		s.timestamp += uint32(codec.FrameSamples(clock))
		s.frames++
	}
	s.pcm = append(pcm[:0], rest...)
	return batch
}

// open cannot fail, since the names and rates are package codec's.
func (s *stream) open(f Frame) {
	if s.encoder == nil || s.to != f.To {
		*s = stream{to: f.To, rate: codec.Narrowband, second: s.second, frames: s.frames}
		if codecs[f.From.index()].wideband && codecs[f.To.index()].wideband {
			s.rate = codec.Wideband
		}
		s.encoder, _ = codec.NewEncoder(f.To.encoding(), s.rate)
	}
	if i := f.From.index(); s.decoders[i] == nil || s.decodes[i] != f.From {
		s.decoders[i], _ = codec.NewDecoder(f.From.encoding(), s.rate)
		s.decodes[i] = f.From
	}
}
