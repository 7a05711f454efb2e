//go:build integration && interop

package volte

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/handset"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/tshark"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

var transports = []sipmsg.Transport{sipmsg.UDP, sipmsg.TCP}

// capture is what passes the guest's link.
type capture struct {
	file  string
	flags []string
}

func (s *site) capture(t *testing.T) *capture {
	c := &capture{file: filepath.Join(t.TempDir(), "guest.pcap"), flags: []string{
		"-o", "esp.enable_encryption_decode:TRUE", "-o", "esp.enable_authentication_check:TRUE",
		"-o", "udp.check_checksum:TRUE", "-o", "tcp.check_checksum:TRUE",
		"-d", "udp.port==5100-6100,sip", "-d", "tcp.port==5100-7000,sip",
	}}
	options := process.Options{Name: "tcpdump", Prefix: s.guest.Namespace.Prefix()}
	options.Start(t, options.Command("tcpdump", "-n", "-Z", "root", "-U", "-B", "16384", "-i", s.guest.Tap, "-w", c.file)).Await(t, 0, "listening on")
	return c
}

func (c *capture) decrypt(set *handset.Set) { c.flags = append(c.flags, set.TsharkKeys()...) }

// expect waits until a field has so many different values in the packets that pass a filter.
func (c *capture) expect(t *testing.T, want int, field, filter string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		out, err := tshark.Fields(t.Context(), c.file, filter, field, append(c.flags, "-E", "occurrence=l")...)
		if got := slices.Compact(slices.Sorted(strings.Lines(out))); err == nil && len(got) != want {
			return fmt.Errorf("%s: want %d values of %s, got %q", filter, want, field, got)
		}
		return err
	})
}

func (c *capture) expectNoError(t *testing.T) {
	t.Helper()
	const bad = "_ws.expert.severity == error || _ws.malformed || esp && !icmp && !icmpv6 && !(esp.icv_good == 1 && (udp || tcp))"
	out, err := tshark.Fields(t.Context(), c.file, bad, "frame.number frame.protocols esp.spi _ws.expert.message", c.flags...)
	if err != nil || out != "" {
		t.Errorf("tshark finds fault with these packets (error: %v):\n%.2000s", err, out)
	}
}

func TestHandsetsUseEveryAlgorithm(t *testing.T) {
	s := newSite(t, newLAN(t), 1)
	wire, calls := s.capture(t), 0
	for _, family := range []string{"IPv4", "IPv6"} {
		for _, algorithms := range handset.AllAlgorithms() {
			t.Run(fmt.Sprintf("%s and %s on %s", algorithms.Alg, algorithms.Ealg, family), func(t *testing.T) {
				// One gets its 4 kB INVITEs by TCP, the other as fragments.
				var pair [2]*handset.Handset
				for i, syn := range []handset.SYN{handset.Accept, handset.Reset} {
					c := s.newSIM(t)
					c.Offer, c.SYN, c.Padding = []handset.Algorithms{algorithms}, syn, 4000
					if family == "IPv6" {
						c.Addr, c.PCSCF = ipv6(c.Addr), s.nodes[0].P6()
					}
					pair[i] = s.guest.New(t, c)
					wire.decrypt(pair[i].Register())
					pair[i].Subscribe()
				}
				for _, pair[0].Transport = range transports {
					callBothWays(t, pair[0], pair[1])
					calls += 2
				}
				ours, theirs := connect(t, pair[1], pair[0])
				if calls++; theirs.Setup.Transport != sipmsg.TCP {
					t.Error("an INVITE of 4 kB came by UDP to a handset that accepts TCP")
				}
				ours.HangUp()
				leave(t, pair[0])
				leave(t, pair[1])
			})
		}
	}
	s.awaitMetric(t, 0, setsGauge, 0)
	wire.expect(t, calls, "sip.Call-ID", `esp && sip.Method == "INVITE" && sdp && udp.dstport == 7000 || esp && sip.Method == "INVITE" && sdp && tcp.dstport == 7000`)
	wire.expect(t, 0, "frame.number", `sip && !esp && !(sip.Method == "REGISTER" || sip.Status-Code == 401)`)
	wire.expectNoError(t)
}

func TestHandsetsRegisterAgainAfterAReboot(t *testing.T) {
	s := newSite(t, newLAN(t), 1)
	byUDP, byTCP := s.newSIM(t), s.newSIM(t)
	byTCP.Transport = sipmsg.TCP
	callBothWays(t, s.register(t, byUDP), s.register(t, byTCP))

	s.guest.Reboot()
	s.guest.Expected = []string{"XfrmInNoStates"} // the P-CSCF closes the connections of the old sets
	alice, bob := s.register(t, byUDP), s.register(t, byTCP)
	callBothWays(t, alice, bob)
	s.awaitMetric(t, 0, setsGauge, 2)
	callBothWays(t, alice, bob)
}

func TestHandsetsAreServed(t *testing.T) {
	s := newSite(t, newLAN(t), 1)
	peer := func(t *testing.T) *handset.Handset { return s.register(t, s.newSIM(t)) }

	t.Run("one that ignores SYNs is called by UDP", func(t *testing.T) {
		c := s.newSIM(t)
		c.SYN = handset.Ignore
		callBothWays(t, s.register(t, c), peer(t))
	})
	t.Run("two that repeat every message, as on a slow link", func(t *testing.T) {
		a, b := s.newSIM(t), s.newSIM(t)
		a.Resend, b.Resend = 10*time.Millisecond, 10*time.Millisecond
		alice, bob := s.register(t, a), s.register(t, b)
		alice.Refresh()
		alice.Register()
		callBothWays(t, alice, bob)
		leave(t, alice)
	})
	t.Run("with the mode off, one without IPsec calls one that still has it", func(t *testing.T) {
		c := s.newSIM(t)
		c.Offer = nil
		protected := peer(t)
		s.set(t, "ipsec.mode", "off")
		defer s.set(t, "ipsec.mode", "on")
		callBothWays(t, s.register(t, c), protected)
	})
	t.Run("a call outlasts more authentications than the P-CSCF has client ports", func(t *testing.T) {
		alice, bob := peer(t), peer(t)
		ours, theirs := connect(t, alice, bob)
		for i := range 6 {
			alice.Transport = transports[i%2]
			alice.Register()
			callBothWays(t, alice, bob)
		}
		theirs.HangUp()
		ours.AwaitBye()
	})
	t.Run("call trace shows the protected messages", func(t *testing.T) {
		alice := peer(t)
		call, _ := connect(t, alice, peer(t))
		call.HangUp()
		for _, text := range []string{"INVITE", "BYE", alice.Addr.String()} {
			s.awaitOutput(t, text, "call", "trace", call.ID)
		}
		s.awaitOutput(t, "REGISTER", "call", "trace", "--user", alice.Identity, "--json")
	})
	t.Run("the mode null encrypts nothing", func(t *testing.T) {
		s.set(t, "ipsec.mode", "null")
		if set := s.guest.New(t, s.newSIM(t)).Register(); set.Ealg != "null" {
			t.Errorf("the P-CSCF chose %v", set.Algorithms)
		}
	})
}
