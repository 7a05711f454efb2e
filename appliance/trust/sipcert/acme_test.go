//go:build integration || soak

package sipcert

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"bellwether/appliance/config"
	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
	"bellwether/packaging/testport"
)

// The authority is Pebble, and asks another node than the one that orders.
func TestACertificateIsOrderedForAllNodes(t *testing.T) {
	t.Parallel()
	c := new(cluster)
	c.Store(state.New())
	must(c.Propose(t.Context(), state.Command{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}))
	free := testport.At(t, "127.0.0.1")
	cfg := &config.Config{SIP: config.SIP{Domain: "localhost"}, TLS: config.TLS{Certificate: config.ACME, ACMEDirectory: fmt.Sprintf("https://%s/dir", free)}}
	leader, follower, own := NewACME(cfg, c), NewACME(cfg, c), issue(t)
	leader.http = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: own.trust, ServerName: "localhost"}}}
	asked := httptest.NewUnstartedServer(follower)
	_ = asked.Listener.Close()
	asked.Listener = must(net.Listen("tcp", fmt.Sprint(":", testport.Reserve(t)))) // whichever address localhost has
	asked.Start()
	defer asked.Close()
	runPebble(t, free, asked, own.certificate, own.key, "", nil)

	ctx, end := context.WithTimeout(t.Context(), time.Minute)
	var lead sync.WaitGroup
	defer lead.Wait()
	defer end()
	eventually.NoError(t, time.Minute, func() error { _, err := leader.account(ctx); return err })
	lead.Go(func() { leader.Lead(ctx, func(err error) { t.Error(err); end() }) })
	k := New(cfg, follower)
	eventually.NoError(t, time.Minute, func() error { k.look(); _, err := k.Status(); return err })
	if cfg.TLS.ACMEDirectory += "/other"; follower.due(follower.names()) || !NewACME(cfg, c).due(follower.names()) {
		t.Error("a fresh one is ordered again, or one of another authority is not")
	}
	first, _ := k.Status()
	must(0, leader.renew(ctx))
	k.look()
	if now := k.now.Load().certificate; now.Leaf.Equal(first) || len(now.Certificate) < 2 {
		t.Errorf("a renewal is not taken up, or the chain has %d certificates", len(now.Certificate))
	}
}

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
	asked, own, free := httptest.NewServer(challenges), issue(t), testport.At(t, "127.0.0.1")
	t.Cleanup(asked.Close)
	binding := fmt.Sprintf(`, "externalAccountBindingRequired": true, "externalAccountMACKeys": {"kid": %q}`, base64.RawURLEncoding.EncodeToString(bindingKey))
	runPebble(t, free, asked, own.certificate, own.key, binding, []string{"PEBBLE_AUTHZREUSE=100"}, "-dnsserver", startNameServer(t))
	directory = fmt.Sprintf("https://%s/dir", free)
	client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: own.trust, ServerName: "localhost"}}}
	eventually.NoError(t, soak.HangTimeout, func() error {
		response, err := client.Get(directory)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	return directory, client
}

// runPebble runs Pebble at a free address, with further keys of its configuration.
func runPebble(t *testing.T, free netip.AddrPort, asked *httptest.Server, certificate, key, further string, env []string, flags ...string) {
	settings := file(t, fmt.Appendf(nil, `{"pebble": {"listenAddress": %q, "certificate": %q, "privateKey": %q, "httpPort": %d%s}}`,
		free, certificate, key, asked.Listener.Addr().(*net.TCPAddr).Port, further))
	pebble := exec.Command("pebble", append(flags, "-config", settings)...)
	pebble.Env = append([]string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"}, env...)
	process.Options{Name: "Pebble"}.Start(t, pebble)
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
