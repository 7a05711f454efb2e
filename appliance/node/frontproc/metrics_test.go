package frontproc

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

func TestReportsBecomeMetrics(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, groups := n.serving()
		var setups rpc.Recorder
		for _, d := range []time.Duration{time.Millisecond, 4 * time.Millisecond, time.Minute} {
			setups.Observe(d)
		}
		for i := range uint64(2) {
			w.tell(rpc.Load, rpc.LoadMsg{
				Uptime: time.Duration(i+1) * time.Second, Setups: setups.Histogram(), Responses: [5]uint64{0: 8, 3: 2},
				Groups: []rpc.GroupLoad{
					{Group: groups[state.PCSCF], Failed: 2 * i, Silent: true},
					{Group: groups[state.SCSCF], Started: 100 + 3*i, Registered: 5 * i, Begun: 1},
				},
			})
		}
		var page []byte
		for _, line := range []string{
			`calls_started_total 3`, `registrations_total 5`, `request_failures_total 2`, `calls_active 1`,
			`responses_total{class="2xx",node="n1"} 8`, `responses_total{class="5xx",node="n1"} 2`,
			`call_setup_seconds_bucket{node="n1",le="0.001"} 1`, `call_setup_seconds_bucket{node="n1",le="10"} 2`,
			`call_setup_seconds_count{node="n1"} 3`, `call_setup_seconds_sum{node="n1"} 60.005`,
			`group_served{kind="p-cscf",worker="p1"} 0`, `group_served{kind="s-cscf",worker="s1"} 1`,
			`group_standby{kind="s-cscf",worker="s1"} 0`, `node_up{node="n1"} 1`, `takeovers_total{reason="silent"} 0`,
		} {
			eventually.True(t, within, line, func() bool {
				resp, err := httpGet(t, fmt.Sprintf("http://%s/metrics", n.cfg.Metrics.Listen))
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = resp.Body.Close() }()
				page, _ = io.ReadAll(resp.Body)
				return strings.Contains(string(page), "\nbellwether_"+line+"\n")
			}, func() any { return string(page) })
		}
	})
}
