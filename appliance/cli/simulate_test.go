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
	for _, size := range []string{"1000000 ", "10000000 ", "100000000 "} {
		if !strings.Contains(r.out, "\n"+size) {
			t.Errorf("no line for %s:\n%s", size, r.out)
		}
	}
	var plans []simulate.Plan
	r = run(t, Hooks{}, "", "simulate", "capacity", "--subscribers", "3600", "--calls", "1", "--registrations", "0", "--peak", "1", "--call-cpu", "1s", "--cores", "2", "--json")
	if err := json.Unmarshal([]byte(r.out), &plans); err != nil || len(plans) != 1 || plans[0].Calls != 1 || plans[0].Cells != 1 {
		t.Errorf("%v, %+v", err, plans)
	}
	for _, wrong := range []string{"--subscribers=-1", "--nodes=2", "--cores=0", "--peak=0", "--calls=NaN", "--nodes=9223372036854775807"} {
		if r := run(t, Hooks{}, "", "simulate", "capacity", wrong); r.code != Usage {
			t.Errorf("%s: exit code %d, %s", wrong, r.code, r.err)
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
