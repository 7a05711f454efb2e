//go:build integration || soak

package volte

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/handset"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	domain    = "ims.mnc001.mcc001.3gppnetwork.org"
	setsGauge = "bellwether_ipsec_sets"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// site is a cluster with IPsec and a guest, on one LAN with IPv4 and IPv6.
type site struct {
	lan        netns.LAN
	guest      *handset.Guest
	nodes      []*localcluster.Node
	hss        *localcluster.Node // has the SIMs
	namespaces []netns.Namespace
	sims       int
}

func newLAN(t *testing.T) netns.LAN { return netns.NewLAN(t, [3]byte{192, 0, 2}) }

// ipv6 returns the other address of a host.
func ipv6(a netip.Addr) netip.Addr {
	return netip.MustParseAddr(fmt.Sprint("2001:db8::", a.As4()[3]))
}

// newSite starts nodes that have the further lines of setup in their configuration.
func newSite(t *testing.T, lan netns.LAN, nodes int, setup ...string) *site {
	t.Helper()
	s := &site{lan: lan, guest: handset.Boot(t, lan)}
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090}
	for i := 1; i <= nodes; i++ {
		ns := lan.NewHost(t, i)
		ns.Run(t, "ip link set eth0 mtu %d", handset.MTU)
		ns.Run(t, "ip addr add %v/64 dev eth0 nodad", ipv6(lan.Addr(i)))
		s.namespaces = append(s.namespaces, ns)
		service := lan.Addr(10 + i)
		if nodes == 1 {
			service = lan.Addr(i)
		}
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i), Address: lan.Addr(i), Service: service, Address6: ipv6(service),
			Workers: []string{fmt.Sprint("p", i), fmt.Sprint("i", i), fmt.Sprint("s", i)}, Within: ns.Prefix(), Setup: setup,
		})
	}
	s.nodes = e2e.Start(t, spec).Nodes
	s.hss = s.nodes[0]
	s.set(t, "ipsec.mode", "on")
	for node := range nodes {
		s.awaitMetric(t, node, "bellwether_ipsec_up", 1)
		eventually.True(t, soak.HangTimeout, "the schema is raised", func() bool {
			status, _ := s.nodes[node].Admin.Status(t.Context())
			return status.Schema == state.Version
		})
	}
	return s
}

// newSIM adds a subscriber, and returns a handset for it that uses the first node by IPv4.
func (s *site) newSIM(t *testing.T) handset.Config {
	t.Helper()
	s.sims++
	c := handset.Config{
		IMSI: fmt.Sprintf("00101%010d", s.sims), Domain: domain,
		Addr: s.lan.Addr(100 + s.sims), PCSCF: s.nodes[0].P(), Offer: handset.AllAlgorithms(),
	}
	_, _ = rand.Read(c.K[:])
	_, _ = rand.Read(c.OPc[:])
	keys := api.AKA{K: hex.EncodeToString(c.K[:]), OPc: hex.EncodeToString(c.OPc[:]), AMF: "8000"}
	e2e.AddSecrets(keys.K, keys.OPc)
	number := fmt.Sprintf("+155501%05d", s.sims)
	must(t, s.hss.Admin.AddSubscriber(t.Context(), api.NewSubscriber{
		IMPI: c.IMPI(), Realm: domain, AKA: &keys,
		Identities: []api.Identity{{URI: "sip:" + number + "@" + domain}, {URI: "tel:" + number}, {URI: "sip:" + c.IMPI(), Barred: true}},
	}, false))
	return c
}

// register switches a handset on, which registers and subscribes.
func (s *site) register(t *testing.T, c handset.Config) *handset.Handset {
	t.Helper()
	h := s.guest.New(t, c)
	h.Register()
	h.Subscribe()
	return h
}

// command runs the program against the first node. It must print no key.
func (s *site) command(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, err := exec.Command(e2e.Binary(t), append([]string{"-c", s.nodes[0].ConfigFile()}, args...)...).CombinedOutput()
	must(t, e2e.Search(fmt.Sprint(args), string(out)))
	return string(out), err
}

func (s *site) set(t *testing.T, name, value string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		_, err := s.nodes[0].Admin.Set(t.Context(), name, value)
		return err
	})
}

// awaitOutput repeats a command until it prints a text.
func (s *site) awaitOutput(t *testing.T, text string, args ...string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		if out, err := s.command(t, args...); !strings.Contains(out, text) {
			return fmt.Errorf("%v: want %q, got (error: %v):\n%s", args, text, err, out)
		}
		return nil
	})
}

// metric returns the value of the first series whose name and labels contain a text; 0 if there is none.
func (s *site) metric(t *testing.T, node int, series string) (value int, err error) {
	var conn net.Conn
	s.namespaces[node].Do(t, func() { conn, err = net.Dial("tcp", "127.0.0.1:9090") })
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	if _, err := io.WriteString(conn, "GET /metrics HTTP/1.0\r\n\r\n"); err != nil {
		return 0, err
	}
	page, err := io.ReadAll(conn)
	for line := range strings.Lines(string(page)) {
		if name, text, _ := strings.Cut(line, " "); strings.Contains(name, series) {
			return strconv.Atoi(strings.TrimSpace(text))
		}
	}
	return 0, err
}

func (s *site) awaitMetric(t *testing.T, node int, series string, want int) {
	t.Helper()
	eventually.NoError(t, 2*soak.HangTimeout, func() error {
		got, err := s.metric(t, node, series)
		if err == nil && got != want {
			return fmt.Errorf("%s of %s is %d, want %d", series, s.nodes[node].Name, got, want)
		}
		return err
	})
}

// connect returns both sides of a new call.
func connect(t *testing.T, caller, callee *handset.Handset) (outgoing, incoming *handset.Call) {
	t.Helper()
	outgoing = caller.Call(callee.Identity)
	return outgoing, callee.Incoming(outgoing.ID)
}

// callBothWays has h call and be called. The callee hangs up.
func callBothWays(t *testing.T, h, peer *handset.Handset) {
	t.Helper()
	for _, pair := range [][2]*handset.Handset{{h, peer}, {peer, h}} {
		outgoing, incoming := connect(t, pair[0], pair[1])
		if size := min(len(outgoing.Setup.Body()), len(incoming.Setup.Body())); size < pair[0].Padding {
			t.Errorf("an SDP arrived with %d bytes, want more than %d", size, pair[0].Padding)
		}
		incoming.HangUp()
		outgoing.AwaitBye()
	}
}

// leave de-registers a handset that has subscribed, and waits for the last NOTIFY.
func leave(t *testing.T, h *handset.Handset) {
	t.Helper()
	h.Deregister()
	h.Expect("NOTIFY", "Subscription-State: terminated", `state="terminated"`)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
