package transcode

import (
	"encoding/binary"

	"bellwether/media/codec/amr"
)

// A Codec is an index of codecs, and above that the parameters of AMR.
const (
	amrNarrowband Codec = 4
	amrWideband   Codec = 5

	indexMask    Codec = 7
	octetAligned Codec = 8
	modesShift         = 4
)

func (c Codec) index() int { return int(c & indexMask) }

func amrCodec(f amr.Format) Codec {
	c := amrNarrowband
	if f.Wideband {
		c = amrWideband
	}
	if f.OctetAligned {
		c |= octetAligned
	}
	return c | Codec(f.Modes)<<modesShift
}

// AMRFormat reports false for another codec.
func (c Codec) AMRFormat() (amr.Format, bool) {
	return amr.Format{Wideband: c&indexMask == amrWideband, OctetAligned: c&octetAligned != 0, Modes: uint16(c >> modesShift)}, c&indexMask >= amrNarrowband
}

// encoding is the name for package codec.
func (c Codec) encoding() string {
	if f, ok := c.AMRFormat(); ok {
		return f.String()
	}
	return codecs[c.index()].name
}

// A batch of results begins with the child's amr.Failures since the batch before.
const failuresSize = 3 * 8

func appendFailures(batch []byte, now, before amr.Failures) []byte {
	for _, n := range [...]uint64{now.Start - before.Start, now.Crash - before.Crash, now.Hang - before.Hang} {
		batch = binary.BigEndian.AppendUint64(batch, n)
	}
	return batch
}

// countFailures returns the frames of a batch of results.
func (c *Client) countFailures(batch []byte) []byte {
	if len(batch) < failuresSize {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, n := range [...]*uint64{&c.failures.Start, &c.failures.Crash, &c.failures.Hang} {
		*n += binary.BigEndian.Uint64(batch[8*i:])
	}
	return batch[failuresSize:]
}

// AMRFailures returns those of all children so far. c may be nil.
func (c *Client) AMRFailures() amr.Failures {
	if c == nil {
		return amr.Failures{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures
}
