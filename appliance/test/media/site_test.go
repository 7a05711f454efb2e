//go:build integration || soak

package media

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

const domain = "media.test"

// site is a cluster of three nodes with IPv4 and IPv6, and two NATs.
type site struct {
	lan        netns.LAN
	nodes      []*localcluster.Node
	namespaces []netns.Namespace
	nats       [2]netns.NAT // the second one chooses random ports
	phones     int
	dir        string // for the helpers of offload
}

func ipv6(host int) netip.Addr { return netip.MustParseAddr(fmt.Sprint("fd00:88::", host)) }

func newSite(t testing.TB) *site {
	t.Helper()
	s := &site{dir: t.TempDir(), lan: netns.NewLAN(t, [3]byte{10, 88, 0})}
	for i, flags := range []string{"", "fully-random"} {
		s.nats[i] = netns.NewNAT(t, s.lan, 201+i, [3]byte{192, 168, 1}, flags)
	}
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090}
	for i := 1; i <= 3; i++ {
		ns := s.lan.NewHost(t, i)
		ns.Run(t, "ip addr add %v/64 dev eth0 nodad", ipv6(i))
		s.namespaces = append(s.namespaces, ns)
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i), Address: s.lan.Addr(i), Service: s.lan.Addr(10 + i), Address6: ipv6(10 + i),
			Workers: []string{fmt.Sprint("p", i), fmt.Sprint("i", i), fmt.Sprint("s", i)}, Within: s.within(i - 1),
			Setup: []string{"tls:", "  certificate: built-in"},
		})
	}
	s.nodes = e2e.Start(t, spec).Nodes
	s.set(t, "ha.takeovers_per_hour", "1000")
	return s
}

func (s *site) awaitStandbys(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	must(t, crowd.WaitWhole(ctx, s.nodes[0].Admin))
}

func (s *site) command(t testing.TB, args ...string) error {
	cmd := exec.Command(e2e.Binary(t), append([]string{"-c", s.nodes[0].ConfigFile()}, args...)...)
	cmd.Stdin = strings.NewReader(e2e.Password + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s", args, err, out)
	}
	return nil
}

func (s *site) set(t testing.TB, name, value string) {
	t.Helper()
	must(t, s.command(t, "settings", "set", name, value))
}

// newPhone registers the next extension. params are those of a baresip account.
func (s *site) newPhone(t testing.TB, ns netns.Namespace, server, params string) *phone {
	t.Helper()
	s.phones++
	p := &phone{user: fmt.Sprint(1000 + s.phones), hz: float64(200 + 150*s.phones)}
	must(t, s.command(t, "subscriber", "add", p.user, "--password-stdin"))
	p.start(t, ns, fmt.Sprintf(`<sip:%s@%v>;auth_pass=%s;answermode=auto%s`, p.user, server, e2e.Password, params))
	return p
}

func (s *site) behindNAT(t testing.TB, nat int, params string) *phone {
	t.Helper()
	return s.newPhone(t, s.nats[nat].NewHost(t, 20+s.phones), s.nodes[0].P().String(), params)
}

// relayOf returns the index of the node whose address was last in a phone's SDP.
func (s *site) relayOf(t testing.TB, p *phone) (node int) {
	t.Helper()
	latest := -1
	for i, n := range s.nodes {
		if at := strings.LastIndex(p.Output(), "c=IN IP4 "+n.Service.String()); at > latest {
			node, latest = i, at
		}
	}
	if latest < 0 {
		t.Fatalf("the media of %s is not relayed", p.user)
	}
	return node
}

// checkHolder returns an error unless a node's service address is at home, or away.
func (s *site) checkHolder(t testing.TB, node int, atHome bool) error {
	status, err := s.nodes[(node+1)%3].Admin.Status(t.Context())
	if err == nil && !slices.ContainsFunc(status.Nodes, func(n api.Node) bool {
		return n.Name == s.nodes[node].Name && atHome == (n.Holder == "" || n.Holder == n.Name)
	}) {
		return fmt.Errorf("the service address of %s has not moved", s.nodes[node].Name)
	}
	return err
}

func (s *site) unplug(t testing.TB, node int) {
	t.Helper()
	s.lan.Unplug(t, node+1)
	eventually.NoError(t, timeout, func() error { return s.checkHolder(t, node, false) })
}

// giveBack returns a node's groups and service address to it.
func (s *site) giveBack(t testing.TB, node int) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		refusal := s.command(t, "node", "giveback", s.nodes[node].Name, "--yes") // until the node is in sync
		if err := s.checkHolder(t, node, true); err != nil {
			return fmt.Errorf("%w; giveback: %v", err, refusal)
		}
		return nil
	})
	s.awaitStandbys(t)
}

// awaitNoMediaPorts waits until no node has a port of the relay open.
func (s *site) awaitNoMediaPorts(t testing.TB) {
	t.Helper()
	for i, ns := range s.namespaces {
		eventually.NoError(t, timeout, func() error {
			out, err := ns.Command("ss", "-Huan", "sport >= :10000 and sport <= :19999").Output()
			if len(out) > 0 {
				return fmt.Errorf("%s has media ports open:\n%s", s.nodes[i].Name, out)
			}
			return err
		})
	}
}
