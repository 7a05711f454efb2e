//go:build integration || soak

package phones

import (
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/kamailio"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
)

const providerAddr = "10.89.0.50"

// providerZone leads to TLS only by NAPTR, and first to a port that is closed.
const providerZone = `provider.test. NAPTR 10 0 "s" "SIPS+D2T" "" _sips._tcp.edge.provider.test.
_sips._tcp.edge.provider.test. SRV 10 0 5099 sip.provider.test.
_sips._tcp.edge.provider.test. SRV 20 0 5071 sip.provider.test.
_sip._udp.provider.test. SRV 10 0 5070 sip.provider.test.
_sip._tcp.provider.test. SRV 10 0 5070 sip.provider.test.
sip.provider.test. A ` + providerAddr

// withProvidersDNS is a command that runs another one with the provider as its name server.
func withProvidersDNS(t *testing.T) []string {
	conf := writeFile(t, t.TempDir(), "resolv.conf", "nameserver "+providerAddr+"\n")
	return []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, conf}
}

// startProvider starts Kamailio and its DNS server, and returns the file of its certificate.
func startProvider(t *testing.T, public netns.LAN, customer netip.Addr) string {
	ns, dir := public.NewHost(t, 50), t.TempDir()
	serveZone(t, ns)
	run(t, exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=provider.test",
		"-addext", "subjectAltName=DNS:provider.test", "-keyout", dir+"/key.pem", "-out", dir+"/cert.pem"))
	config := kamailio.Configure(t, dir, "testdata/provider.cfg", "@CUSTOMER@", customer.String(), "@PASSWORD@", e2e.Password)
	p := kamailio.Start(t, process.Options{Prefix: ns.Prefix()}, config, "-w", dir, "-Y", dir)
	ns.Do(t, func() { must(t, p.Dial(t, timeout, providerAddr+":5070").Close()) })
	return dir + "/cert.pem"
}

func serveZone(t *testing.T, ns netns.Namespace) {
	server := dns.Server{Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		reply.Authoritative = true
		for line := range strings.Lines(providerZone) {
			if rr, _ := dns.NewRR(line); rr.Header().Name == query.Question[0].Name && rr.Header().Rrtype == query.Question[0].Qtype {
				reply.Answer = append(reply.Answer, rr)
			}
		}
		_ = w.WriteMsg(reply)
	})}
	var err error
	ns.Do(t, func() { server.PacketConn, err = net.ListenPacket("udp", providerAddr+":53") })
	must(t, err)
	go func() { _ = server.ActivateAndServe() }()
	t.Cleanup(func() { _ = server.Shutdown() })
}
