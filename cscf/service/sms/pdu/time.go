package pdu

import "time"

const (
	timeSize = 7
	day      = 24 * time.Hour
)

// appendTime appends a time stamp in UTC (TS 23.040 §9.2.3.11).
func appendTime(b []byte, t time.Time) []byte {
	t = t.UTC()
	for _, n := range []int{t.Year() % 100, int(t.Month()), t.Day(), t.Hour(), t.Minute(), t.Second(), 0} {
		b = append(b, byte(n%10<<4|n/10))
	}
	return b
}

// decimal reads two swapped digits.
func decimal(b byte) int { return int(b&0xf)*10 + int(b>>4) }

func (r *reader) time() time.Time {
	b := r.bytes(timeSize)
	if b == nil {
		return time.Time{}
	}
	const west = 0x08
	offset := time.Duration(decimal(b[6]&^west)) * 15 * time.Minute
	if b[6]&west != 0 {
		offset = -offset
	}
	return time.Date(2000+decimal(b[0]), time.Month(decimal(b[1])), decimal(b[2]), decimal(b[3]), decimal(b[4]), decimal(b[5]), 0, time.UTC).Add(-offset)
}

// validity reads TP-VP in the format that TP-VPF names (§9.2.3.12). It returns 0 for none.
func (r *reader) validity(format byte, now time.Time) time.Duration {
	switch format {
	case 1:
		return enhancedValidity(&reader{rest: r.bytes(timeSize)})
	case 2:
		return relativeValidity(r.byte())
	case 3:
		return max(r.time().Sub(now), time.Second)
	}
	return 0
}

func relativeValidity(code byte) time.Duration {
	switch n := time.Duration(code); {
	case n <= 143:
		return (n + 1) * 5 * time.Minute
	case n <= 167:
		return 12*time.Hour + (n-143)*30*time.Minute
	case n <= 196:
		return (n - 166) * day
	default:
		return (n - 192) * 7 * day
	}
}

func enhancedValidity(r *reader) time.Duration {
	indicator := r.byte()
	for extension := indicator; extension&0x80 != 0; {
		extension = r.byte()
	}
	switch indicator & 7 {
	case 1:
		return relativeValidity(r.byte())
	case 2:
		return time.Duration(r.byte()) * time.Second
	case 3:
		return time.Duration(decimal(r.byte())*3600+decimal(r.byte())*60+decimal(r.byte())) * time.Second
	}
	return 0
}
