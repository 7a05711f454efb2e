package monitor

import (
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

var (
	descRelayAMR  = prometheus.NewDesc("bellwether_media_amr_failures_total", "Failures of the AMR program in the media relay's transcoding, by cause.", []string{"cause"}, nil)
	descWorkerAMR = prometheus.NewDesc("bellwether_worker_amr_failures_total", "Failures of the AMR program in a node's media server, by cause.", []string{"node", "cause"}, nil)
)

func collectAMR(ch chan<- prometheus.Metric, d *prometheus.Desc, f struct{ Start, Crash, Hang uint64 }, labels ...string) {
	for cause, n := range map[string]uint64{"start": f.Start, "crash": f.Crash, "hang": f.Hang} {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), append(labels, cause)...)
	}
}

// amrAlarms names the nodes with workers that lack the AMR program, if another node has it.
func amrAlarms(reports map[string]rpc.LoadMsg) (out []api.Alarm) {
	nodes := slices.Sorted(maps.Keys(reports))
	with := slices.IndexFunc(nodes, func(node string) bool { return reports[node].AMR })
	for _, node := range nodes {
		if r := reports[node]; with >= 0 && !r.AMR && len(r.Groups)+len(r.Pairs) > 0 {
			out = append(out, alarm.AMRMissing.Alarm(node, node, "node "+node+" lacks the package bellwether-amr, which "+nodes[with]+" has"))
		}
	}
	return out
}
