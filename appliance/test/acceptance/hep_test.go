//go:build integration || soak

package acceptance

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e/tshark"
	"bellwether/controller/front/hep/heptest"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// startSngrep runs sngrep as a HEP collector that requires the password, and returns
// the file that it writes.
func startSngrep(t *testing.T, at netip.AddrPort) (pcap string) {
	t.Helper()
	dir := t.TempDir()
	rc, pcap := filepath.Join(dir, "sngreprc"), filepath.Join(dir, "hep.pcap")
	if err := os.WriteFile(rc, []byte("set eep.listen.pass "+password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	// With -L, sngrep sniffs no device: the file holds only what came by HEP.
	cmd := exec.Command("sngrep", "-F", "-f", rc, "-N", "-q", "-L", "udp:"+at.String(), "-O", pcap)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		sockets, _ := exec.Command("ss", "-Hlun", "src", at.String()).Output()
		if _, err := os.Stat(pcap); err != nil || len(sockets) == 0 {
			return "sngrep does not listen"
		}
		return ""
	})
	return pcap
}

// configureHEP replaces the hep section of a running node.
func configureHEP(t *testing.T, n *localcluster.Node, keys string) {
	t.Helper()
	old, err := os.ReadFile(n.ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	rest, _, _ := strings.Cut(string(old), "hep:")
	if err := os.WriteFile(n.ConfigFile(), []byte(rest+"hep: {"+keys+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := bellwether(t, "", "reload", "--socket", n.AdminSocket()); r.code != 0 || !strings.Contains(r.out, "hep.collector") {
		t.Fatalf("reload: %+v", r)
	}
}

func TestSIPTracesByHEP(t *testing.T) {
	t.Parallel()
	host := freshNet()
	sngrep := netip.AddrPortFrom(host(9), 9060)
	pcap := startSngrep(t, sngrep)
	c := start(t, usual, func(s *localcluster.Spec) {
		for i := range s.Nodes {
			s.Nodes[i].Setup = []string{fmt.Sprintf("hep: {collector: %q, password: %s}", sngrep, password)}
		}
	})
	n1, n2, users := c.Node("n1"), c.Node("n2"), subscribe(t, c, "hep", 3)
	a := newPhone(t, n1, users[0], func(cfg *phone.Config) { cfg.LocalIP = host(1) })
	b := newPhone(t, n2, users[1], func(cfg *phone.Config) { cfg.LocalIP, cfg.Transport = host(2), sipmsg.TCP })
	register := func(t *testing.T) {
		t.Helper()
		for _, p := range []*phone.Phone{a, b} {
			if err := p.Register(within(t, 40*time.Second)); err != nil {
				t.Fatal(err)
			}
		}
	}
	register(t)
	call := func(t *testing.T) {
		t.Helper()
		r, err := a.Call(within(t, 40*time.Second), "sip:"+users[1]+"@"+domain, phone.CallOptions{Hold: 20 * time.Millisecond})
		if err != nil || r.Status != 200 {
			t.Fatalf("call: %+v, %v", r, err)
		}
	}
	dropped := func(t *testing.T, reason string) float64 {
		return figure(t, n1, regexp.QuoteMeta(`bellwether_hep_dropped_total{reason="`+reason+`"}`))
	}

	t.Run("sngrep receives the registrations and the call", func(t *testing.T) {
		var want []string
		exchange := func(from, to netip.AddrPort, method string, statuses ...string) {
			want = append(want, fmt.Sprintf("%v > %v %s ", from, to, method))
			for _, status := range statuses {
				want = append(want, fmt.Sprintf("%v > %v %s %s", to, from, method, status))
			}
		}
		// A phone is challenged only once, so a wire provides the 401 that can be repeated.
		w := newWire(t, host(4), n1.P())
		exchange(netip.MustParseAddrPort(w.local), n1.P(), "REGISTER", "401")
		exchange(a.Addr(), n1.P(), "REGISTER", "200")
		exchange(b.Addr(), n2.P(), "REGISTER", "200")
		filter := fmt.Sprintf("!(sip.Status-Code < 200) && !(sip.Status-Code == 401 && ip.dst != %v)", host(4))
		for _, leg := range [][2]netip.AddrPort{{a.Addr(), n1.P()}, {n2.P(), b.Addr()}} {
			exchange(leg[0], leg[1], "INVITE", "200")
			exchange(leg[0], leg[1], "ACK")
			exchange(leg[0], leg[1], "BYE", "200")
		}
		slices.Sort(want)
		var digests []string
		eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
			// Each round repeats all messages: a datagram to sngrep may be lost.
			w.final(t, text(w.request("REGISTER", "sip:"+domain, users[2]), ""))
			register(t)
			call(t)
			out, err := tshark.Fields(t.Context(), pcap, filter, "ip.src udp.srcport ip.dst udp.dstport sip.CSeq.method sip.Status-Code sip.auth.digest.response")
			var got []string
			for line := range strings.Lines(out) {
				f := strings.Split(line, "\t")
				got = append(got, fmt.Sprintf("%s:%s > %s:%s %s %s", f[0], f[1], f[2], f[3], f[4], f[5]))
				digests = append(digests, strings.Trim(f[6], "\"\n"))
			}
			slices.Sort(got)
			if got = slices.Compact(got); err != nil || !slices.Equal(got, want) { // a slow machine retransmits
				return fmt.Sprintf("tshark (%v) reads\n%s\nwant\n%s", err, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			if sent := figure(t, n1, "bellwether_hep_sent_total"); sent < 9 {
				return fmt.Sprintf("n1 counts %v messages as sent", sent)
			}
			return ""
		})
		if all := strings.Join(digests, ""); all == "" || strings.Trim(all, "x") != "" {
			t.Errorf("the digest responses are %q, want them masked", digests)
		}
	})

	t.Run("a collector that stops reading costs no call and is counted", func(t *testing.T) {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: host(10).AsSlice()})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		configureHEP(t, n1, fmt.Sprintf("collector: %q, transport: tcp, capture_id: 7", l.Addr()))
		_ = l.SetDeadline(time.Now().Add(time.Minute))
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		call(t)
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		if p, err := heptest.Read(conn); err != nil || p.CaptureID != 7 || p.NodeName != "n1" || p.Password != "" {
			t.Errorf("the first packet is %+v, %v", p, err)
		}
		// The queue fills or, on a slow machine, the write times out first. Package hep tests each.
		lost := func() float64 { return dropped(t, "queue-full") + dropped(t, "disconnected") }
		w, before := newWire(t, host(3), n1.P()), lost()
		eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
			for range 20 {
				w.final(t, text(append(w.request("OPTIONS", "sip:"+n1.P().String(), "ping"), "Content-Type: text/plain"), strings.Repeat("x", 50_000)))
			}
			if lost() == before {
				return "no drop is counted"
			}
			return ""
		})
		call(t)
	})

	for i, transport := range []string{"udp", "tcp"} {
		t.Run("a collector that is down costs no call and is counted/"+transport, func(t *testing.T) {
			down := netip.AddrPortFrom(host(11+i), 9060)
			configureHEP(t, n1, fmt.Sprintf("collector: %q, transport: %s", down, transport))
			before := dropped(t, "disconnected")
			eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
				call(t)
				if dropped(t, "disconnected") == before || !strings.Contains(n1.LogTail(1000), down.String()+` err=`) {
					return "the drops are not counted and logged"
				}
				return ""
			})
		})
	}
}
