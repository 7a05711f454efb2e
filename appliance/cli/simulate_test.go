package cli

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/simulate"
)

func TestSimulateCapacity(t *testing.T) {
	r := run(t, Hooks{}, "", "simulate", "capacity")
	for _, size := range []string{"1000 ", "100000 ", "1000000 ", "10000000 ", "100000000 "} {
		if !strings.Contains(r.out, "\n"+size) {
			t.Errorf("no line for %s:\n%s", size, r.out)
		}
	}
	var plans []simulate.Plan
	var sizes []struct{ Subscribers int }
	r = run(t, Hooks{}, "", "simulate", "capacity", "--json")
	if err := json.Unmarshal([]byte(r.out), &sizes); err != nil || len(sizes) != 5 || sizes[0].Subscribers != 1_000_000 {
		t.Errorf("the sizes in JSON: %v, %v", sizes, err)
	}
	r = run(t, Hooks{}, "", "simulate", "capacity", "--subscribers", "3600", "--calls", "1", "--registrations", "0", "--peak", "1", "--call-cpu", "1s", "--cores", "2", "--json")
	if err := json.Unmarshal([]byte(r.out), &plans); err != nil || len(plans) != 1 || plans[0].Calls != 1 || plans[0].Cells != 1 {
		t.Errorf("%v, %+v", err, plans)
	}
	if r := run(t, Hooks{}, "", "simulate", "capacity", "--subscribers", "1000", "--kernel", "--media-ports", "80"); !strings.Contains(r.out, "media ports, at ") {
		t.Errorf("the ports are not the limit:\n%s%s", r.out, r.err)
	}
	for _, wrong := range []string{"--trunk=30", "--relayed=NaN", "--talk=-1s", "--media-ports=0", "--bandwidth=0", "--subscribers=-1", "--nodes=2", "--cores=0", "--peak=0", "--calls=NaN", "--nodes=9223372036854775807"} {
		if r := run(t, Hooks{}, "", "simulate", "capacity", wrong); r.code != Usage {
			t.Errorf("%s: exit code %d, %s", wrong, r.code, r.err)
		}
	}
}

func TestSimulateQueue(t *testing.T) {
	r := run(t, Hooks{}, "", "simulate", "queue", "--servers", "5", "--lambda", "0.9", "--mu", "0.5")
	got := strings.Join(strings.Fields(r.out), " ")
	for _, want := range []string{
		"rho 0.360000 0.360000",
		"1 - P0 0.360000 0.835403",
		"P0, system empty 0.640000 0.164597",
		"Lq, calls waiting 0.202500 (sum 1.012500) 0.022780",
		"L, calls in system 0.562500 (sum 2.812500) 1.822780",
		"Wq, minutes waiting 1.125000 0.025311",
		"W, minutes in system 3.125000 2.025311",
		"P(wait) 0.360000 0.040497",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no row %q in:\n%s%s", want, r.out, r.err)
		}
	}
	var q simulate.Queues
	r = run(t, Hooks{}, "", "simulate", "queue", "--servers", "1", "--lambda", "1", "--mu", "2", "--json")
	if err := json.Unmarshal([]byte(r.out), &q); err != nil || q.Shared.Rho != 0.5 || q.Separate != q.Shared {
		t.Errorf("%v, %+v", err, q)
	}
}

func TestSimulateLB(t *testing.T) {
	for _, tt := range []struct {
		name, flags, want string
		scenarios         int
	}{
		{"the standard systems are the default", "", "Four balancers that do not share", 10},
		{"a flag selects one system", "--balancers 3 --share", "Balancers: 3, which share their +1", 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			args := strings.Fields("simulate lb --runs 1 --duration 2h --seed 7 " + tt.flags)
			if r := run(t, Hooks{}, "", args...); r.code != OK || !strings.Contains(r.out, tt.want) {
				t.Errorf("result = %+v, want %q", r, tt.want)
			}
			var got []comparison
			r := run(t, Hooks{}, "", append(args, "--json")...)
			if err := json.Unmarshal([]byte(r.out), &got); err != nil || len(got) != tt.scenarios {
				t.Fatalf("%v, %+v", err, got)
			}
			if first := got[0]; first.Seed != 7 || first.Runs != 1 || len(first.Outcomes) != 5 || first.Outcomes[0].Variance <= 0 {
				t.Errorf("first comparison = %+v", first)
			}
		})
	}
}

func TestSimulationsSayWhatIsWrong(t *testing.T) {
	for line, want := range map[string]string{
		"queue --lambda=2.5":               "unstable",
		"queue --lambda=0":                 "rate 0 is not",
		"queue --mu=-1":                    "rate -1 is not",
		"queue --mu=NaN":                   "rate NaN is not",
		"queue --lambda=1e300":             "rate 1e+300 is not",
		"queue --servers=0":                "0 servers",
		"queue --servers=9999999999":       "9999999999 servers",
		"lb --rho=1":                       "unstable",
		"lb --rho=NaN":                     "utilisation NaN",
		"lb --balancers=0":                 "0 balancers",
		"lb --duration=1s":                 "duration 1s",
		"lb --runs=1000 --duration=10000h": "times the limit",
	} {
		if r := run(t, Hooks{}, "", strings.Fields("simulate "+line)...); r.code != Usage || !strings.Contains(r.err, want) {
			t.Errorf("%s: result = %+v, want %q", line, r, want)
		}
	}
}

func TestBenchScaleIsGivenWhatWasWritten(t *testing.T) {
	var got ScaleOptions
	hooks := Hooks{Scale: func(_ context.Context, o ScaleOptions) error { got = o; return nil }}
	if r := run(t, hooks, "", "bench", "scale", "--users", "7", "--dir", "/d", "--json"); r.code != OK {
		t.Fatal(r.err)
	}
	if got.Users != 7 || got.Dir != "/d" || !got.JSON || !slices.Equal(got.Restart, []string{"bench", "scale-restart"}) {
		t.Errorf("%+v", got)
	}
	if r := run(t, hooks, "", "bench", "scale", "--users", "0"); r.code != Usage {
		t.Errorf("no users: exit code %d", r.code)
	}
}
