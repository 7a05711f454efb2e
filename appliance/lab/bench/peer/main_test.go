package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTheTableComparesMedians(t *testing.T) {
	runs, rows := plan("bellwether")
	for i, r := range runs {
		d := time.Duration(i+1) * time.Millisecond
		r.costs = []time.Duration{d, time.Hour, d - time.Microsecond} // one round was disturbed
	}
	runs[1].failed = 3
	runs[2].costs = nil // it was not made
	var b strings.Builder
	if err := print(&b, rows); err != nil {
		t.Fatal(err)
	}
	want := `load                   profile    isolation  CPU       compared with               CPU       ratio  failed
registration at 500/s  full       process    5000 µs   Kamailio IMS core           1000 µs   5.00   0; 0
call at 200/s          full       process    6000 µs   Kamailio IMS core           2000 µs   3.00   0; 3
call at 500/s          same work  process    8000 µs   plain Kamailio              4000 µs   2.00   0; 0
registration at 500/s  full       none       9000 µs   Kamailio IMS core           1000 µs   9.00   0; 0
call at 200/s          full       none       10000 µs  Kamailio IMS core           2000 µs   5.00   0; 3
call at 500/s          same work  none       12000 µs  plain Kamailio              4000 µs   3.00   0; 0
registration at 400/s  lone PN    -          15000 µs  plain Kamailio with digest  13000 µs  1.15   0; 0
call at 200/s          lone PN    -          16000 µs  plain Kamailio with digest  14000 µs  1.14   0; 0
`
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", &b, want)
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
