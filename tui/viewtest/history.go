package viewtest

import (
	"time"

	"bellwether/controller/api"
)

// history is five minutes of waves around the rates of a status, with a failover 20 s ago.
func history(s api.Status) []api.Sample {
	samples := make([]api.Sample, api.HistoryLength)
	for i := range samples {
		age := len(samples) - 1 - i
		wave := func(period int) float64 { return 0.6 + 0.8*float64(min(i%period, period-i%period))/float64(period) }
		x := api.Sample{
			Time: Now.Add(-time.Duration(age) * time.Second), Calls: s.Rates.Calls * wave(22), Registrations: s.Rates.Registrations * wave(8),
			SetupP99MS: 4 * wave(6), Nodes: map[string]api.NodeSample{}, Loads: map[string]float64{},
		}
		if age == 20 {
			x.Failovers, x.Failures, x.SetupP99MS = 3, 2, 18
		}
		for k, n := range s.Nodes {
			x.Nodes[n.Name] = api.NodeSample{CPU: wave(10+4*k) / float64(2+k%3), Executors: 2 + k%2, DelayMS: 2 * wave(14)}
		}
		for _, w := range s.Workers {
			x.Loads[w.ID] = w.Load * float64(i%10) / 10
		}
		samples[i] = x
	}
	return samples
}
