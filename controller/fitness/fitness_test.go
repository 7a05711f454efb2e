package fitness

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"
)

const tick = 200 * time.Millisecond

var (
	pulled = LinkReading{NoCarrier: "eth1"}
	silent = LinkReading{Silent: netip.MustParseAddr("192.0.2.11")}
)

// phase is a reading that lasts.
type phase struct {
	Reading
	lasts time.Duration
}

// changes returns when the level changes, and to what.
func changes(phases ...phase) string {
	tracker, now, last := NewTracker("n1"), time.Duration(0), OK
	var out []string
	for _, p := range phases {
		for end := now + p.lasts; now < end; now += tick {
			tracker.Observe(now, p.Reading)
			if level := tracker.Report().Level(); level != last {
				out, last = append(out, fmt.Sprint(now, " ", level)), level
			}
		}
	}
	return strings.Join(out, ", ")
}

func TestAFaultCountsWhenItLastsOrReturns(t *testing.T) {
	fit := func(d time.Duration) phase { return phase{LinkReading{}, d} }
	flaps := []phase{}
	for range 10 {
		flaps = append(flaps, phase{silent, time.Second}, fit(2*time.Second))
	}
	for _, tt := range []struct {
		name   string
		phases []phase
		want   string
	}{
		{"a bond changes its port", []phase{{pulled, tick}, fit(time.Minute)}, ""},
		{"a cable is pulled for a while", []phase{{pulled, 10 * time.Second}, fit(time.Minute)}, "400ms failed, 14.8s ok"},
		{"a probe is lost now and then", []phase{{silent, time.Second}, fit(time.Minute), {silent, time.Second}, fit(time.Minute), {silent, time.Second}}, ""},
		{"a link flaps: it is one fault", append(flaps, fit(time.Minute)), "6.8s failed, 32.8s ok"},
		{"a restarted front gets no answer", []phase{{LinkReading{Silent: silent.Silent, Restarted: true}, time.Second}}, "0s failed"},
		{"the address of another node cannot be held", []phase{{LinkReading{Unbound: "no subnet"}, 5 * time.Second}}, "3s warning"},
		{"two exits", []phase{{ProcessReading{Front, 0, 2, 0}, time.Minute}}, ""},
		{"a crash loop", []phase{{ProcessReading{Front, 0, 3, 0}, time.Second}, {ProcessReading{Front, 0, 3, time.Minute}, 2 * time.Minute}}, "0s warning, 1m0.8s ok"},
		{"a process hangs", []phase{{ProcessReading{Process: Worker, Silence: time.Second}, time.Minute}}, "2s warning"},
	} {
		if got := changes(tt.phases...); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestAProcessThatStoodStillBlamesNoPart(t *testing.T) {
	tracker := NewTracker("n1")
	tracker.Observe(0, silent)
	tracker.Observe(time.Hour, silent)
	if r := tracker.Report(); r.Level() != OK || r.Suspected() != Failed {
		t.Errorf("after two readings: %+v", r)
	}
}

// Two nodes find and lose the same fault up to a second apart.
func TestNothingMovesForAFaultOfAllNodes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		a, b := NewTracker("n1"), NewTracker("n2")
		lag, lasts := time.Duration(random.Int64N(int64(time.Second))), time.Duration(random.Int64N(int64(20*time.Second)))
		read := func(at time.Duration) Reading {
			if at >= 0 && at < lasts {
				return silent
			}
			return LinkReading{}
		}
		for now := time.Duration(0); now < 30*time.Second; now += tick {
			a.Observe(now, read(now))
			b.Observe(now, read(now-lag))
			if a.Report().HandsOver(b.Report()) || b.Report().HandsOver(a.Report()) {
				t.Fatalf("a fault of %v, found %v apart: at %v, %+v and %+v", lasts, lag, now, a.Report(), b.Report())
			}
		}
	}
}

func TestAPartHasOneFinding(t *testing.T) {
	low, full := Finding{Part: Disk, Level: Warning, Code: "disk_low"}, Finding{Part: Disk, Level: Degraded, Code: "disk_full"}
	link := NoCarrier("n1", "eth1")
	all := Merge(Report{Findings: []Finding{low}}, Report{Findings: []Finding{full}}, Report{Findings: []Finding{link}})
	if len(all.Findings) != 2 || all.Worst() != link || all.Worst(Disk) != full {
		t.Errorf("merged: %+v", all)
	}
	full.Pending = true
	if all = Merge(Report{Findings: []Finding{low, full}}); all.Worst() != low || all.Suspected() != Degraded {
		t.Errorf("with a pending one: %+v", all)
	}
}

func TestNoGroupGoesToAWorkerProcessThatHangs(t *testing.T) {
	hangs := Report{Findings: []Finding{{Part: Worker, Level: Warning, Ending: true}}}
	for _, fault := range []Finding{NoCarrier("n1", "eth1"), {Part: Disk, Level: Degraded}} {
		if r := (Report{Findings: []Finding{fault}}); r.HandsOver(hangs) || !r.HandsOver(Report{}) || r.ShedsAddresses(hangs) != (fault.Part == Link) {
			t.Errorf("for its %s, a node hands over to the wrong ones", fault.Part)
		}
	}
}
