package main

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTheReportsCompareMedians(t *testing.T) {
	rows, runs, err := choose(plan("bellwether"), "ims")
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range runs {
		d := time.Duration(i+1) * time.Millisecond
		r.results = []result{{d, d / 10, 0.02, 0}, {time.Hour, time.Hour, 1, i}, {d / 2, 0, 0.01, 0}} // one round was disturbed
	}
	var b strings.Builder
	if err := printTable(&b, rows); err != nil {
		t.Fatal(err)
	}
	if err := printJSON(&b, rows); err != nil {
		t.Fatal(err)
	}
	want := `row                       load                   ratio  CPU, µs     of it clean-up  idle, % of a core  failed
ims_registration          registration at 500/s  0.50   1000; 2000  100; 200        2.0; 2.0           0; 1
ims_registration_3_nodes  registration at 500/s  1.50   3000; 2000  300; 200        2.0; 2.0           2; 1
ims_call                  call at 200/s          0.80   4000; 5000  400; 500        2.0; 2.0           3; 4
ims_call_3_nodes          call at 200/s          1.20   6000; 5000  600; 500        2.0; 2.0           5; 4
{"ims_call":0.8,"ims_call_3_nodes":1.2,"ims_registration":0.5,"ims_registration_3_nodes":1.5}
`
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", &b, want)
	}
}

func TestAPatternThatChoosesNoRowIsRefused(t *testing.T) {
	for _, only := range []string{"video", "("} {
		if _, _, err := choose(plan("bellwether"), only); err == nil {
			t.Errorf("-only %q is accepted", only)
		}
	}
}

func TestCleanUpCountsWithoutTheIdleCost(t *testing.T) {
	at := func(s, ms int) sample { return sample{time.Unix(int64(s), 0), time.Duration(ms) * time.Millisecond} }
	// After the load, the idle cost is 125 ms a second, and the clean-up 100 + 400 ms.
	tr := trial{done: 1000, failed: 7, samples: []sample{at(0, 1000), at(10, 4000), at(16, 4850), at(26, 6100), at(43, 8625)}}
	want := result{cpu: 3500 * time.Microsecond, cleanUp: 500 * time.Microsecond, idle: 0.125, failed: 7}
	if got := tr.result(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAJobIsSplitAmongTheProxies(t *testing.T) {
	a, b := firstSubnet.host(1), firstSubnet.host(2)
	s := servers{user(0): a, user(1): b, user(2): b, user(3): b}
	parts := job{phones: 4, rate: 100, times: 1000}.split(s.proxy)
	for addr, phones := range map[netip.Addr]int{a: 1, b: 3} {
		if p := parts[netip.AddrPortFrom(addr, 5060)]; len(p.only) != phones || p.rate != 25*phones || p.times != 250*phones {
			t.Errorf("the part of %d phones is %+v", phones, p)
		}
	}
}

func TestFiguresOfSipp(t *testing.T) {
	for text, want := range map[string]int{
		"StartTime;SuccessfulCall(P);SuccessfulCall(C);\na;1;1;\nb;4;5;\n": 5,
		"StartTime;SuccessfulCall(C);\n":                                   -1,
		"StartTime;FailedCall(C);\na;1;\n":                                 -1,
		"":                                                                 -1,
	} {
		file := filepath.Join(t.TempDir(), "figures.csv")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := successful(file)
		if err != nil {
			got = -1
		}
		if got != want {
			t.Errorf("%q: %d successful, %v, want %d", text, got, err, want)
		}
	}
}
