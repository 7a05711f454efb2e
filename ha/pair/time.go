package pair

import "encoding/binary"

// Time is what the sender's clocks show, in Unix nanoseconds. It goes with the heartbeats.
type Time struct {
	Group uint32
	Now   int64 // the group's time, in which its records expire
	Wall  int64 // the time of day
}

// AppendTime adds a time.
func AppendTime(b []byte, t Time) []byte {
	b, from := beginSection(b, timeSection)
	b = binary.BigEndian.AppendUint32(b, t.Group)
	b = binary.BigEndian.AppendUint64(b, uint64(t.Now))
	b = binary.BigEndian.AppendUint64(b, uint64(t.Wall))
	return endSection(b, from)
}
