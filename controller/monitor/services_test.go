package monitor

import (
	"net/netip"
	"testing"

	"bellwether/controller/state"
)

func TestServicesThatNoWorkerIsForAreTold(t *testing.T) {
	for name, tc := range map[string]struct {
		first, second []string // services of two I-CSCFs
		want          string
	}{
		"both are for all":       {nil, nil, ""},
		"one is for all":         {[]string{"register"}, nil, ""},
		"together they are":      {[]string{"register", "subscribe"}, []string{"call", "message"}, ""},
		"nobody is for messages": {[]string{"register"}, []string{"call", "subscribe"}, "service_untaken:message"},
		"both are for one":       {[]string{"register"}, []string{"register"}, "service_untaken:call service_untaken:message service_untaken:subscribe"},
	} {
		st, results := state.New().Apply(1, []state.Command{
			{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}},
			{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
			{PutWorker: &state.Worker{ID: "p", Kind: state.PCSCF, Node: "n1"}},
			{PutWorker: &state.Worker{ID: "a", Kind: state.ICSCF, Node: "n1", Services: state.ServicesOf(tc.first...)}},
			{PutWorker: &state.Worker{ID: "b", Kind: state.ICSCF, Node: "n1", Services: state.ServicesOf(tc.second...)}},
		})
		for _, r := range results {
			if err := r.Check(); err != nil {
				t.Fatal(err)
			}
		}
		if got := codes(serviceAlarms(st)); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}
