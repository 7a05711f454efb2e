package monitor

import (
	"context"
	"encoding/json"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

// proxyCluster returns a state with an S-CSCF and the proxies w1 to w3, and a query
// function that replies by worker. A worker without a reply is frozen.
func proxyCluster(t *testing.T, wantQuery string, replies map[string]any) (*state.State, role.Sender) {
	t.Helper()
	commands := []state.Command{
		{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}},
	}
	for _, id := range []string{"w3", "w1", "w2"} {
		commands = append(commands, state.Command{PutWorker: &state.Worker{ID: id, Kind: state.WebCall, Node: "n1"}})
	}
	st, results := state.New().Apply(1, commands)
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return st, func(ctx context.Context, id state.GroupID, query []byte) ([]byte, error) {
		g, _ := st.Group(id)
		if g.Kind != state.WebCall || string(query) != wantQuery {
			t.Errorf("a %s got %s, want a proxy to get %s", g.Kind, query, wantQuery)
		}
		if reply, ok := replies[g.Serving]; ok {
			return json.Marshal(reply)
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
}

func TestTheRepliesOfProxiesAreMerged(t *testing.T) {
	early, late := api.WebCall{CallID: "early", Started: time.Unix(1, 0)}, api.WebCall{CallID: "late", Started: time.Unix(2, 0)}
	agents := []api.Agent{{URI: "sip:1001@pbx", Groups: []string{"sales"}}}
	w1 := api.WebCallStatus{Proxies: []api.WebProxy{{Worker: "w1"}}, Calls: []api.WebCall{late}, Agents: agents}
	w3 := api.WebCallStatus{Proxies: []api.WebProxy{{Worker: "w3"}}, Calls: []api.WebCall{early}, Agents: agents}
	both := api.WebCallStatus{
		Proxies: []api.WebProxy{{Worker: "w1"}, {Worker: "w3"}}, Calls: []api.WebCall{early, late}, Agents: agents, Silent: 1,
	}
	for _, tt := range []struct {
		name    string
		replies map[string]any
		want    api.WebCallStatus
		took    time.Duration
	}{
		{"a frozen proxy is silent", map[string]any{"w1": w1, "w3": w3}, both, proxyTimeout},
		{"a malformed reply is silence", map[string]any{"w1": w1, "w2": "x", "w3": w3}, both, 0},
		{"frozen proxies share one timeout", nil,
			api.WebCallStatus{Proxies: []api.WebProxy{}, Calls: []api.WebCall{}, Agents: []api.Agent{}, Silent: 3}, proxyTimeout},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				st, send := proxyCluster(t, api.WebCallQuery, tt.replies)
				start := time.Now()
				if diff := cmp.Diff(queryProxies(t.Context(), st, send, role.AskOnce, adminquery.WebCalls, role.None{}), tt.want); diff != "" {
					t.Error(diff)
				}
				if took := time.Since(start); took != tt.took {
					t.Errorf("took %v, want %v", took, tt.took)
				}
			})
		})
	}
}

func TestAScrapeLeavesOutAFrozenProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, send := proxyCluster(t, api.WebCallBriefQuery, map[string]any{
			"w1": api.WebCallStatus{Proxies: []api.WebProxy{{
				Registration: "registered", Connections: 1, Queued: 2, Redirected: 3, Started: 4, Answered: 5, Refused: 6, Resumed: 7, NoSound: 8,
				LossPercent: 50, JitterMS: 250, MOS: 4.25,
			}}},
			"w2": api.WebCallStatus{Proxies: []api.WebProxy{{Registration: "403 Forbidden"}}},
		})
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) { collectWebCalls(ch, st, send) }))
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string][]float64{} // of w1 and w2
		for _, f := range families {
			for _, m := range f.GetMetric() {
				got[f.GetName()] = append(got[f.GetName()], m.GetGauge().GetValue()+m.GetCounter().GetValue())
			}
		}
		want := map[string][]float64{}
		for name, value := range map[string]float64{
			"connections": 1, "queued": 2, "redirects_total": 3, "calls_total": 4, "answered_total": 5, "refused_total": 6,
			"resumed_total": 7, "no_sound_calls": 8, "loss_ratio": 0.5, "jitter_seconds": 0.25, "mos": 4.25, "registered": 1,
		} {
			want["bellwether_webcall_"+name] = []float64{value, 0}
		}
		if diff := cmp.Diff(got, want); diff != "" {
			t.Error(diff)
		}
	})
}
