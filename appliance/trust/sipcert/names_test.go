package sipcert

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"bellwether/appliance/config"
	"bellwether/controller/state"
)

var bindingKey = []byte("thirty-two bytes of the HMAC key")

// clusterWithProxies has a web-call proxy at each host.
func clusterWithProxies(t *testing.T, hosts ...string) *cluster {
	c := new(cluster)
	c.Store(state.New())
	must(c.Propose(t.Context(), state.Command{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}))
	for i, host := range hosts {
		node := fmt.Sprint("n", i)
		for _, cmd := range []state.Command{
			{PutNode: &state.Node{Name: node, Service: netip.AddrFrom4([4]byte{127, 0, 0, byte(1 + i)}), P: 5060, I: 4060, S: 6060}},
			{PutWorker: &state.Worker{ID: fmt.Sprint("w", i), Kind: state.WebCall, Node: node}},
			{Set: &state.Set{Name: "webcall.node." + node, Value: fmt.Sprintf(`{"page": "https://%s:8080/", "raw": "tls://%[1]s:8080"}`, host)}},
		} {
			must(c.Propose(t.Context(), cmd))
		}
	}
	return c
}

func TestListedNamesReplaceThoseOfTheProxies(t *testing.T) {
	cfg := &config.Config{SIP: config.SIP{Domain: "sip.test"}, TLS: config.TLS{ACMENames: []string{"sip.test", "call.test"}}}
	if got := NewACME(cfg, clusterWithProxies(t, "n1.test")).names(); !slices.Equal(got, []string{"sip.test", "call.test"}) {
		t.Errorf("got %q", got)
	}
}

func TestTheBalancersNameIsOrdered(t *testing.T) {
	cfg := &config.Config{SIP: config.SIP{Domain: "sip.test"}, WebCall: config.WebCall{TLS: true, BalancerURL: "https://call.test:8090/"}}
	if got := NewACME(cfg, clusterWithProxies(t, "n1.test")).names(); !slices.Equal(got, []string{"sip.test", "call.test", "n1.test"}) {
		t.Errorf("got %q", got)
	}
}
