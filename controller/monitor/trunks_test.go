package monitor

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
)

func twoTrunks(burst string) (*state.State, trunkstatus.Report) {
	st, _ := state.New().Apply(1, []state.Command{
		state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a"}), state.PutTrunk(state.Trunk{Name: "b", Server: "sip:b"}),
		{Set: &state.Set{Name: state.BurstSetting, Value: burst}},
	})
	return st, trunkstatus.Report{International: map[string]int{"alice": 2, "bob": 18}, Trunks: []trunkstatus.Trunk{
		{Name: "a", State: trunkstatus.Up, Calls: 2, Incoming: 3, Outgoing: 4}, {Name: "b", State: trunkstatus.Down, Cause: "403", Failed: 5},
	}}
}

func TestTrunkAlarms(t *testing.T) {
	const down = "trunk_down:b trunk b is down: 403\n"
	for burst, want := range map[string]string{
		"": down + "international_burst 20 international calls within 10 minutes, 18 of them by bob\n", "21": down, "0": down,
	} {
		got := ""
		for _, a := range trunkAlarms(twoTrunks(burst)) {
			got += fmt.Sprintln(a.Code, a.Text)
		}
		if got != want {
			t.Errorf("threshold %q: got %q, want %q", burst, got, want)
		}
	}
}

func TestTrunkMetricsDoNotOutlastASilentWorker(t *testing.T) {
	st, report := twoTrunks("")
	var latest trunkReport
	now := time.Now()
	latest.set(report, now)
	for age, want := range map[time.Duration]map[string][]float64{
		trunkInterval: {"up": {1, 0}, "active_calls": {2, 0}, "calls_total": {3, 0, 4, 0}, "failed_total": {0, 5}, "international_calls": {20}},
		time.Minute:   {"up": {0, 0}},
	} {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) { collectTrunks(ch, st, latest.get(now.Add(age))) }))
		families, err := registry.Gather()
		got := map[string][]float64{}
		for _, f := range families {
			name := f.GetName()[len("bellwether_trunk_"):]
			for _, m := range f.GetMetric() {
				got[name] = append(got[name], m.GetGauge().GetValue()+m.GetCounter().GetValue())
			}
		}
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Error(age, err, diff)
		}
	}
}
