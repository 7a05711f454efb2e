package monitor

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

var descMissedOpen = prometheus.NewDesc("bellwether_webcall_missed_open", "Missed web calls and messages of the cluster that are not marked as done.", nil, nil)

// collectMissed sends the number of open missed calls, if the cluster has a web-call proxy.
func collectMissed(ch chan<- prometheus.Metric, st *state.State, count func() *int) {
	if !hasWebProxy(st) {
		return
	}
	if open := count(); open != nil {
		ch <- prometheus.MustNewConstMetric(descMissedOpen, prometheus.GaugeValue, float64(*open))
	}
}

func hasWebProxy(st *state.State) bool {
	for w := range st.Workers() {
		if w.Kind == state.WebCall {
			return true
		}
	}
	return false
}

// expiryAlarms warns before the oldest open message is deleted with the file of its day (UTC).
func expiryAlarms(now time.Time, keepDays int, oldest time.Time) []api.Alarm {
	const day = 24 * time.Hour
	keep := time.Duration(keepDays) * day
	end := oldest.Truncate(day).Add(keep + day)
	if oldest.IsZero() || keep == 0 || end.Sub(now) > min(keep/4, 7*day) {
		return nil
	}
	return []api.Alarm{alarm.WebCallMessagesExpiring.Alarm("", "", fmt.Sprintf("a visitor's message of %s is not marked as done, and will be deleted on %s",
		oldest.UTC().Format(time.DateOnly), end.UTC().Format(time.DateOnly)))}
}

// keepDays returns the largest cdr.keep_days of the nodes.
func keepDays(st *state.State) (days int) {
	for n := range st.Nodes() {
		status, _ := st.CallRecordStatus(n.Name)
		days = max(days, status.KeepDays)
	}
	return days
}
