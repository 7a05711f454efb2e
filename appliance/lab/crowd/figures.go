package crowd

import (
	"math"
	"slices"
	"time"
)

// maxFailures bounds the failures that are kept of many faults.
const maxFailures = 100

// Verdict is what one fault cost.
type Verdict struct {
	Name              string
	Outage            time.Duration // the longest on any lane; the pace of a lane if there was none
	Stall             time.Duration // the longest in which the phones themselves stood still: so much the outage may be too long
	RegistrationsLost int
	ConfirmedLost     int
	RingingLost       int
	Failures          []string // what was lost, one line each

	Streams []StreamResult // of the phones of AddStreams, which the fields above leave out
}

// Lost reports whether anything was lost, or a lane stayed dead.
func (v Verdict) Lost() bool { return len(v.Failures) > 0 }

// Figures are what many faults cost together.
type Figures struct {
	Faults            int      `json:"faults"`
	OutageMSP50       int64    `json:"outage_ms_p50"`
	OutageMSP99       int64    `json:"outage_ms_p99"`
	OutageMSMax       int64    `json:"outage_ms_max"`
	StallMSMax        int64    `json:"stall_ms_max"` // of the phones themselves
	RegistrationsLost int      `json:"registrations_lost"`
	ConfirmedLost     int      `json:"confirmed_lost"`
	RingingLost       int      `json:"ringing_lost"`
	Failures          []string `json:"failures"` // at most 100

	Transports Transports `json:"transports"` // of the stream phones, which the fields above leave out
}

// Sum adds verdicts up. Percentiles are by the nearest rank.
func Sum(all []Verdict) Figures {
	f := Figures{Faults: len(all), Failures: []string{}, Transports: SumTransports(all...)}
	var outages []time.Duration
	for _, v := range all {
		outages = append(outages, v.Outage)
		f.StallMSMax = max(f.StallMSMax, v.Stall.Milliseconds())
		f.RegistrationsLost += v.RegistrationsLost
		f.ConfirmedLost += v.ConfirmedLost
		f.RingingLost += v.RingingLost
		for _, s := range v.Failures {
			if len(f.Failures) < maxFailures {
				f.Failures = append(f.Failures, v.Name+": "+s)
			}
		}
	}
	if len(outages) == 0 {
		return f
	}
	slices.Sort(outages)
	at := func(share float64) int64 {
		return outages[int(math.Ceil(share*float64(len(outages))))-1].Milliseconds()
	}
	f.OutageMSP50, f.OutageMSP99, f.OutageMSMax = at(0.5), at(0.99), at(1)
	return f
}
