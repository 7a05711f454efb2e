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
	want := `Bellwether             isolation  CPU      compared with                             CPU      ratio  failed
registration at 500/s  process    5000 µs  Kamailio IMS core, registration at 500/s  1000 µs  5.00   0; 0
call at 200/s          process    6000 µs  Kamailio IMS core, call at 200/s          2000 µs  3.00   0; 3
call at 200/s          process    6000 µs  plain Kamailio, call at 500/s             4000 µs  1.50   0; 0
registration at 500/s  none       7000 µs  Kamailio IMS core, registration at 500/s  1000 µs  7.00   0; 0
call at 200/s          none       8000 µs  Kamailio IMS core, call at 200/s          2000 µs  4.00   0; 3
call at 200/s          none       8000 µs  plain Kamailio, call at 500/s             4000 µs  2.00   0; 0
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
