package transaction

import "time"

// Rebase returns a kept record with its times on this node's clock, by which the record now
// expires at expires. One that cannot be read is left for [Layer.Recover] to refuse.
func Rebase(raw []byte, expires time.Time) []byte {
	rec, err := decodeRecord(raw)
	if err != nil || rec.Until == 0 {
		return raw
	}
	step := expires.Sub(time.UnixMilli(rec.Until))
	if step.Abs() <= time.Second {
		return raw
	}
	for i := range rec.Live {
		rec.Live[i].Ring += step.Milliseconds()
	}
	return rec.encode()
}

// onClock returns t by the wall clock as it is set now, with a monotonic reading.
func (l *Layer) onClock(t time.Time) time.Time {
	now := l.env.Now()
	return now.Add(t.Sub(now))
}
