// Package archive consolidates a node's samples into round-robin archives of an hour, a day
// and a week, and encodes them in a file of a fixed size.
//
// It is pure, and not safe for concurrent use.
//
// Each row has the time of its step. So time without samples is a gap, and a clock that is
// wrong for a while costs only the rows written meanwhile. A damaged file is refused whole.
package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"time"

	"bellwether/controller/api"
)

// A file is magic, the rows in big-endian order, and the CRC-32 of both.
const magic = "bw-history/1\n"

type row struct {
	Start                int64 // Unix seconds
	Samples              uint32
	Calls, Registrations float32 // sums
	Failures, SetupP99MS float32 // peaks
	Interrupted          bool
}

// Set is the three archives. The zero value is empty.
type Set struct {
	rows [360 + 288 + 336]row
}

type ring struct {
	span string
	step int64 // seconds
	rows []row
}

func (s *Set) rings() [3]ring {
	return [3]ring{{"hour", 10, s.rows[:360]}, {"day", 300, s.rows[360:648]}, {"week", 1800, s.rows[648:]}}
}

// at returns the start of the step with a time, and the place of its row.
func (r ring) at(unix int64) (start int64, place *row) {
	n := unix / r.step
	return n * r.step, &r.rows[uint64(n)%uint64(len(r.rows))]
}

// Add takes the sample of one second. interrupted marks its steps, as a failover does.
func (s *Set) Add(x api.Sample, interrupted bool) {
	for _, r := range s.rings() {
		start, p := r.at(x.Time.Unix())
		if p.Start != start {
			*p = row{Start: start}
		}
		p.Samples++
		p.Calls += float32(x.Calls)
		p.Registrations += float32(x.Registrations)
		p.Failures, p.SetupP99MS = max(p.Failures, float32(x.Failures)), max(p.SetupP99MS, float32(x.SetupP99MS))
		p.Interrupted = p.Interrupted || interrupted || x.Failovers > 0
	}
}

// Read returns the archive of one of api.ArchiveSpans, up to now.
func (s *Set) Read(span string, now time.Time) api.Archive {
	out := api.Archive{Span: span}
	for _, r := range s.rings() {
		if r.span != span {
			continue
		}
		out.StepSeconds = int(r.step)
		for back := int64(len(r.rows)) - 1; back >= 0; back-- {
			start, p := r.at(now.Unix() - back*r.step)
			step := api.ArchiveStep{Time: time.Unix(start, 0).UTC()}
			if n := float64(p.Samples); p.Start == start && n > 0 {
				step.Samples, step.Interrupted = int(p.Samples), p.Interrupted
				step.Calls, step.Registrations = float64(p.Calls)/n, float64(p.Registrations)/n
				step.Failures, step.SetupP99MS = float64(p.Failures), float64(p.SetupP99MS)
			}
			out.Steps = append(out.Steps, step)
		}
	}
	return out
}

// Encode returns the content of the file.
func (s *Set) Encode() []byte {
	b, _ := binary.Append([]byte(magic), binary.BigEndian, s.rows[:]) // rows have a fixed size
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// Decode reads what Encode wrote.
func Decode(b []byte) (*Set, error) {
	s := new(Set)
	end := len(magic) + binary.Size(s.rows[:])
	switch {
	case !bytes.HasPrefix(b, []byte(magic)):
		return nil, errors.New("decode history: unknown format or version")
	case len(b) != end+crc32.Size:
		return nil, errors.New("decode history: wrong length")
	case binary.BigEndian.Uint32(b[end:]) != crc32.ChecksumIEEE(b[:end]):
		return nil, errors.New("decode history: wrong checksum")
	}
	_, _ = binary.Decode(b[len(magic):end], binary.BigEndian, s.rows[:]) // the length is right
	for _, r := range s.rows {
		for _, v := range [...]float32{r.Calls, r.Registrations, r.Failures, r.SetupP99MS} {
			if v < 0 || v > math.MaxFloat32 || math.IsNaN(float64(v)) {
				return nil, errors.New("decode history: a figure is out of range")
			}
		}
	}
	return s, nil
}
