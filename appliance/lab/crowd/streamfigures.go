package crowd

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/cscf/sipmsg"
)

// StreamPhone is one of the phones of Streams.
type StreamPhone struct {
	User      string
	Proxy     netip.AddrPort
	Transport sipmsg.Transport
	Habit     phone.Habit
	InCall    bool
}

func (p StreamPhone) String() string {
	return fmt.Sprintf("%s (like %v, by %v to %v)", p.User, p.Habit, p.Transport, p.Proxy)
}

// StreamResult is what a fault cost it.
type StreamResult struct {
	StreamPhone
	Outage        time.Duration // the longest from the placing of a call until it or a later one rang
	Unreachable   bool          // the outage had not ended after Streams.Wait
	Calls, Missed int           // placed to it; those that never rang
	Refusal       error         // of its first attempt to register again that failed
	ByeLost       bool          // one end of its call never learnt that the other hung up
}

// StreamFailures lists the stream phones that were refused, lost a BYE, or were unreachable
// for longer than the bound of their habit.
func (v Verdict) StreamFailures(bound func(phone.Habit) time.Duration) (failures []string) {
	for _, r := range v.Streams {
		switch outage := r.Outage.Round(time.Millisecond); {
		case r.Refusal != nil:
			failures = append(failures, fmt.Sprintf("%v was refused: %v", r.StreamPhone, r.Refusal))
		case r.Unreachable:
			failures = append(failures, fmt.Sprintf("%v does not ring after %v", r.StreamPhone, outage))
		case outage > bound(r.Habit):
			failures = append(failures, fmt.Sprintf("%v rang after %v, want at most %v", r.StreamPhone, outage, bound(r.Habit)))
		}
		if r.ByeLost {
			failures = append(failures, fmt.Sprintf("the BYE of the call with %v was lost", r.StreamPhone))
		}
	}
	return failures
}

// TransportFigures are what faults cost the stream phones of one transport and habit. The
// outage of a fault is that of the phone that it hit hardest.
type TransportFigures struct {
	Transport   string `json:"transport"`
	Habit       string `json:"habit"`
	OutageMSP50 int64  `json:"outage_ms_p50"`
	OutageMSMax int64  `json:"outage_ms_max"`
	Unreachable int    `json:"unreachable"` // phones whose outage outlasted the measurement, and is counted until its end
	Refused     int    `json:"refused"`     // phones that failed to connect or to register
	Calls       int    `json:"calls"`
	CallsMissed int    `json:"calls_missed"`
	ByesLost    int    `json:"byes_lost"`
}

// Transports are ordered by transport, and then by habit.
type Transports []TransportFigures

// SumTransports adds up the stream phones of verdicts.
func SumTransports(all ...Verdict) Transports {
	type kind struct {
		transport sipmsg.Transport
		habit     phone.Habit
	}
	figures, outages := map[kind]TransportFigures{}, map[kind][]int64{}
	for _, v := range all {
		longest := map[kind]time.Duration{}
		for _, r := range v.Streams {
			k := kind{r.Transport, r.Habit}
			figures[k], longest[k] = figures[k].with(r), max(longest[k], r.Outage)
		}
		for k, d := range longest {
			outages[k] = append(outages[k], d.Milliseconds())
		}
	}
	sum := Transports{}
	for _, k := range slices.SortedFunc(maps.Keys(figures), func(a, b kind) int {
		return cmp.Or(cmp.Compare(a.transport, b.transport), cmp.Compare(a.habit, b.habit))
	}) {
		f, ms := figures[k], outages[k]
		slices.Sort(ms)
		f.Transport, f.Habit, f.OutageMSP50, f.OutageMSMax = k.transport.String(), k.habit.String(), ms[(len(ms)-1)/2], ms[len(ms)-1]
		sum = append(sum, f)
	}
	return sum
}

func (f TransportFigures) with(r StreamResult) TransportFigures {
	f.Calls += r.Calls
	f.CallsMissed += r.Missed
	if r.Unreachable {
		f.Unreachable++
	}
	if r.Refusal != nil {
		f.Refused++
	}
	if r.ByeLost {
		f.ByesLost++
	}
	return f
}

func seconds(ms int64) string { return fmt.Sprintf("%.1f s", float64(ms)/1000) }

func (f TransportFigures) longest() string {
	if f.Unreachable > 0 {
		return "over " + seconds(f.OutageMSMax)
	}
	return seconds(f.OutageMSMax)
}

// Table is for people, in lines of at most 76 columns; empty without stream phones.
func (t Transports) Table() string {
	if len(t) == 0 {
		return ""
	}
	const row = "%-4s %-9s %8s %13s %14s %8v %10v\n"
	var b strings.Builder
	b.WriteString("time until a call rings a phone behind a NAT:\n")
	fmt.Fprintf(&b, row, "on", "acts like", "median", "at most", "calls missed", "refused", "BYEs lost")
	for _, f := range t {
		fmt.Fprintf(&b, row, f.Transport, f.Habit, seconds(f.OutageMSP50), f.longest(), fmt.Sprintf("%d of %d", f.CallsMissed, f.Calls), f.Refused, f.ByesLost)
	}
	return b.String()
}

// Line gives each transport's longest outage, of its quickest and of its slowest habit.
func (t Transports) Line() string {
	var parts []string
	for len(t) > 0 {
		n := 1
		for n < len(t) && t[n].Transport == t[0].Transport {
			n++
		}
		byOutage := func(a, b TransportFigures) int { return cmp.Compare(a.OutageMSMax, b.OutageMSMax) }
		span := slices.Compact([]string{slices.MinFunc(t[:n], byOutage).longest(), slices.MaxFunc(t[:n], byOutage).longest()})
		parts, t = append(parts, t[0].Transport+" "+strings.Join(span, " to ")), t[n:]
	}
	return strings.Join(parts, ", ")
}
