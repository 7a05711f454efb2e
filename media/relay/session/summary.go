package session

import (
	"cmp"
	"math"
)

// Both is the Summary.NoSoundFrom of a call without sound in either direction.
const Both = "both"

// Summary is the quality of a call in its worse direction, rounded to hundredths. It is
// zero until both parties have sent packets, or one is silent.
type Summary struct {
	LossPercent float64
	JitterMS    float64
	MOS         float64 // 0 with NoSoundFrom
	NoSoundFrom string  // "caller" or "callee" if the sound is one-way, or Both
}

// Measured reports whether the summary says anything.
func (s Summary) Measured() bool { return s != Summary{} }

// Summary sums the report up. caller says that the access side leads to the caller.
func (r Report) Summary(caller bool) Summary {
	if !caller {
		r.Access, r.Core = r.Core, r.Access
	}
	s := r.Access.summary("caller").Worse(r.Core.summary("callee"))
	if s.NoSoundFrom == "" && min(r.Access.Packets, r.Core.Packets) == 0 {
		return Summary{}
	}
	return s
}

func (q Quality) summary(party string) (s Summary) {
	round := func(v float64) float64 { return math.Round(100*v) / 100 }
	if q.Packets > 0 {
		s.LossPercent = round(100 * float64(q.Lost) / (float64(q.Lost) + float64(q.Packets)))
		s.JitterMS, s.MOS = round(1000*q.Jitter.Seconds()), round(q.MOS)
	}
	if q.Silent {
		s.NoSoundFrom = party
	}
	return s
}

// Worse returns the worse of each figure that was measured.
func (s Summary) Worse(other Summary) Summary {
	worse := Summary{
		LossPercent: max(s.LossPercent, other.LossPercent), JitterMS: max(s.JitterMS, other.JitterMS),
		NoSoundFrom: cmp.Or(s.NoSoundFrom, other.NoSoundFrom),
	}
	if worse.NoSoundFrom == "" {
		worse.MOS = min(cmp.Or(s.MOS, other.MOS), cmp.Or(other.MOS, s.MOS))
	} else if other.NoSoundFrom != "" && other.NoSoundFrom != worse.NoSoundFrom {
		worse.NoSoundFrom = Both
	}
	return worse
}
