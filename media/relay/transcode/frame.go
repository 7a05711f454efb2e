// Package transcode converts the audio of the relay between PCMU, PCMA, G722, opus and AMR, in a
// child process, so that the codecs can neither stall nor crash the relay's own.
//
// It knows no RTP, has no jitter buffer, and admits no calls; the ALG does that. The child starts
// with the first frame and ends with its pipes. It keeps only codec state, which it forgets when
// a stream pauses, so a child that dies or hangs is replaced. One that cannot start is tried until it does.
//
// A frame that is damaged, finds the queue full, or comes far faster than real time is lost.
package transcode

import (
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"slices"
	"strings"

	"bellwether/media/codec/amr"
)

// Codec is one of codecs, with its parameters.
type Codec uint16

var codecs = [...]struct {
	name     string
	clock    int // of RTP, in Hz
	wideband bool
}{{"PCMU", 8000, false}, {"PCMA", 8000, false}, {"G722", 8000, true}, {"opus", 48000, true}, {amr.Name, 8000, false}, {amr.WidebandName, 16000, true}}

// Lookup returns the codec with a name of package codec.
func Lookup(name string) (Codec, bool) {
	for i, c := range &codecs {
		if strings.EqualFold(c.name, name) {
			return Codec(i), true
		}
	}
	if f, ok := amr.Parse(name); ok {
		return amrCodec(f), true
	}
	return 0, false
}

// Frame is a payload of any length in the codec From, or as a result 20 ms in the codec To.
type Frame struct {
	Stream    uint32
	From, To  Codec
	Timestamp uint32 // of the first sample, by the RTP clock of To
	Payload   []byte
	Request   amr.Request // of the peer that gets the result
}

// In each direction the pipes carry batches: a length, and then frames. All sizes are bytes.
const (
	lengthSize = 4
	headerSize = 15
	maxPayload = 2048
	maxQueue   = 256 << 10 // of a batch for the child
	maxBatch   = 32 << 20  // a few bytes of AMR can be twelve frames of G.711
)

var errBatch = errors.New("read frames: the batch is too long")

func (f Frame) appendTo(batch []byte) []byte {
	batch = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(batch, f.Stream), f.Timestamp)
	batch = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(batch, uint16(f.From)), uint16(f.To))
	batch = binary.BigEndian.AppendUint16(append(batch, byte(f.Request)), uint16(len(f.Payload)))
	return append(batch, f.Payload...)
}

// frames ends before the first that is malformed.
func frames(batch []byte) iter.Seq[Frame] {
	return func(yield func(Frame) bool) {
		for b := batch; len(b) >= headerSize; {
			end := headerSize + int(binary.BigEndian.Uint16(b[13:]))
			from, to := Codec(binary.BigEndian.Uint16(b[8:])), Codec(binary.BigEndian.Uint16(b[10:]))
			if end > len(b) || max(from.index(), to.index()) >= len(codecs) || !yield(Frame{
				Stream: binary.BigEndian.Uint32(b), Timestamp: binary.BigEndian.Uint32(b[4:]), From: from, To: to, Request: amr.Request(b[12]), Payload: b[headerSize:end],
			}) {
				return
			}
			b = b[end:]
		}
	}
}

func appendBatch(dst, batch []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(batch))), batch...)
}

// readBatch reuses buf.
func readBatch(r io.Reader, buf []byte) ([]byte, error) {
	buf = slices.Grow(buf[:0], lengthSize)[:lengthSize]
	if _, err := io.ReadFull(r, buf); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(buf)
	if n > maxBatch {
		return nil, errBatch
	}
	buf = slices.Grow(buf[:0], int(n))[:n]
	_, err := io.ReadFull(r, buf)
	return buf, err
}
