package monitor

import (
	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/state"
)

var descMissedOpen = prometheus.NewDesc("bellwether_webcall_missed_open", "Missed web calls and messages of the cluster that are not marked as done.", nil, nil)

// collectMissed sends the number of open missed calls, if the cluster has a web-call proxy.
func collectMissed(ch chan<- prometheus.Metric, st *state.State, count func() *int) {
	for w := range st.Workers() {
		if w.Kind == state.WebCall {
			if open := count(); open != nil {
				ch <- prometheus.MustNewConstMetric(descMissedOpen, prometheus.GaugeValue, float64(*open))
			}
			return
		}
	}
}
