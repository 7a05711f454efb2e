package sipcert

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"bellwether/appliance/config"
	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

var bindingKey = []byte("thirty-two bytes of the HMAC key")

// startNameServer resolves every name to 127.0.0.1.
func startNameServer(t *testing.T) string {
	conn := must(net.ListenPacket("udp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		_ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
			reply := new(dns.Msg).SetReply(query)
			if q := query.Question[0]; q.Qtype == dns.TypeA {
				reply.Answer = []dns.RR{must(dns.NewRR(q.Name + " A 127.0.0.1"))}
			}
			_ = w.WriteMsg(reply)
		}))
	}()
	return conn.LocalAddr().String()
}

// startPebble starts an authority that requires an external account binding.
func startPebble(t *testing.T, challenges http.HandlerFunc) (directory string, client *http.Client) {
	asked, own, free := httptest.NewServer(challenges), issue(t), must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(asked.Close)
	pebble := exec.Command("pebble", "-dnsserver", startNameServer(t), "-config", file(t, fmt.Appendf(nil,
		`{"pebble": {"listenAddress": %q, "certificate": %q, "privateKey": %q, "httpPort": %d,
		"externalAccountBindingRequired": true, "externalAccountMACKeys": {"kid": %q}}}`,
		free.Addr(), own.certificate, own.key, asked.Listener.Addr().(*net.TCPAddr).Port, base64.RawURLEncoding.EncodeToString(bindingKey))))
	pebble.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=100"}
	must(0, free.Close())
	must(0, pebble.Start())
	t.Cleanup(func() { _, _ = pebble.Process.Kill(), pebble.Wait() })
	directory = fmt.Sprintf("https://%s/dir", free.Addr())
	client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: own.trust, ServerName: "localhost"}}}
	for tick, began := time.Tick(20*time.Millisecond), time.Now(); ; <-tick {
		if response, err := client.Get(directory); err == nil {
			return must(directory, response.Body.Close()), client
		} else if time.Since(began) > soak.HangTimeout {
			t.Fatal(err)
		}
	}
}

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

func TestTheCertificateNamesTheWebCallProxies(t *testing.T) {
	t.Parallel()
	c := clusterWithProxies(t, "n1.test", "127.0.0.2")
	cfg := &config.Config{SIP: config.SIP{Domain: "sip.test"}}
	follower := NewACME(cfg, c)
	var proxyUp atomic.Bool
	directory, client := startPebble(t, func(w http.ResponseWriter, r *http.Request) {
		if proxyUp.Load() || !strings.HasPrefix(r.Host, "n1.") {
			follower.ServeHTTP(w, r)
		}
	})
	for _, step := range []struct {
		name, kid      string
		key            []byte
		proxyUp        bool
		failure, lacks string
	}{
		{name: "without a binding", failure: "set tls.acme_eab_kid"},
		{name: "with a wrong key", kid: "kid", key: make([]byte, 32), failure: "create the account"},
		{name: "while the proxy is down", kid: "kid", key: bindingKey, failure: "n1.test is left out", lacks: "127.0.0.2 n1.test"},
		{name: "when it is up, with the account that exists", proxyUp: true, failure: "<nil>", lacks: "127.0.0.2"},
	} {
		cfg.TLS = config.TLS{ACMEDirectory: directory, ACMEEABKeyID: step.kid, ACMEEABKey: step.key}
		leader := NewACME(cfg, c)
		leader.http = client
		proxyUp.Store(step.proxyUp)
		if err := leader.renew(t.Context()); !strings.Contains(fmt.Sprint(err), step.failure) {
			t.Fatalf("%s: got %v, want %s", step.name, err, step.failure)
		}
		lacks := ""
		if certificate, err := follower.certificate(); err == nil {
			lacks = strings.Join(follower.Lacking(certificate.Leaf), " ")
		}
		if due := leader.due(leader.names()); lacks != step.lacks || due == step.proxyUp {
			t.Fatalf("%s: the certificate lacks %q, want %q; an order is due: %t", step.name, lacks, step.lacks, due)
		}
	}
}
