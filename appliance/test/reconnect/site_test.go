//go:build integration || soak

package reconnect

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

const domain = "reconnect.test"

// site is three nodes with address helpers, and a NAT for IPv4 and IPv6. The phones under test
// use n1, which has the faults.
type site struct {
	*localcluster.Cluster
	lan   netns.LAN
	nat   netns.NAT
	hosts int
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func ipv6(host int) netip.Addr { return netip.MustParseAddr(fmt.Sprint("fd00:88::", host)) }

func newSite(t *testing.T) *site {
	t.Helper()
	helper := filepath.Join(e2e.Dir(t), "addresses")
	if out, err := exec.Command("go", "build", "-o", helper, "bellwether/appliance/cmd/addresses").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := &site{lan: netns.NewLAN(t, [3]byte{203, 0, 113}), hosts: 20}
	s.nat = netns.NewNAT(t, s.lan, 250, [3]byte{192, 168, 1}, "fully-random")
	router := s.nat.Router
	router.Run(t, "ip addr add %v/64 dev eth0 nodad", ipv6(250))
	router.Run(t, "ip addr add fd00:99::1/64 dev br0 nodad")
	router.Do(t, func() { must(t, os.WriteFile("/proc/sys/net/ipv6/conf/all/forwarding", []byte("1"), 0)) })
	router.Run(t, "nft table ip6 nat { chain post { type nat hook postrouting priority srcnat; oifname eth0 masquerade fully-random; }; }")
	router.Run(t, `nft table inet strict {
		chain in { type filter hook input priority filter; meta l4proto tcp drop; };
		chain through { type filter hook forward priority filter; ct state invalid drop; };
	}`)
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090}
	for i := 1; i <= 3; i++ {
		ns, leases := s.lan.NewHost(t, i), e2e.Dir(t)
		ns.Run(t, "ip addr add %v/64 dev eth0 nodad", ipv6(i))
		within := append(ns.Prefix(), "env", hostaddr.LeasesVariable+"="+leases, hostaddr.HookVariable+"="+leases+"/no-hook")
		o := process.Options{Name: fmt.Sprint("address helper ", i), Prefix: within, Session: true}
		o.Start(t, o.Command(helper, leases))
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i), Address: s.lan.Addr(i), Service: s.lan.Addr(10 + i), Address6: ipv6(10 + i),
			Workers: strings.Fields(fmt.Sprintf("p%[1]d i%[1]d s%[1]d", i)), Within: within,
			Setup: []string{"tls: {certificate: built-in}", "websocket: {wss_port: 8089}"},
		})
	}
	s.Cluster = e2e.Start(t, spec)
	s.run(t, "settings set ha.takeovers_per_hour 1000")
	return s
}

func (s *site) command(t *testing.T, line string) (string, error) {
	cmd := exec.Command(e2e.Binary(t), append([]string{"-c", s.Nodes[2].ConfigFile()}, strings.Fields(line)...)...)
	cmd.Stdin = strings.NewReader(e2e.Password + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return string(out), nil
}

func (s *site) run(t *testing.T, line string) string {
	t.Helper()
	out, err := s.command(t, line)
	must(t, err)
	return out
}

// newUser adds a subscriber, and a machine for it.
func (s *site) newUser(t *testing.T, behindNAT bool) (string, netns.Namespace) {
	t.Helper()
	s.hosts++
	user := fmt.Sprint(1000 + s.hosts)
	s.run(t, "subscriber add --password-stdin "+user)
	if !behindNAT {
		return user, s.lan.NewHost(t, s.hosts)
	}
	return user, s.nat.NewHost(t, s.hosts)
}

func (s *site) awaitStandbys(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	defer cancel()
	must(t, crowd.WaitWhole(ctx, s.Nodes[2].Admin))
}

// giveBack returns groups and addresses to their nodes, and returns what the command printed.
func (s *site) giveBack(t *testing.T) (printed string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		status, err := s.Nodes[2].Admin.Status(t.Context())
		away := slices.IndexFunc(status.Nodes, func(n api.Node) bool { return n.Holder != "" && n.Holder != n.Name })
		if away < 0 {
			return err
		}
		s.awaitStandbys(t)
		out, err := s.command(t, "node giveback --yes "+status.Nodes[away].Name)
		printed += out
		return fmt.Errorf("a service address is away; giveback: %v", err)
	})
	s.awaitStandbys(t)
	return printed
}

func (s *site) awaitNoCalls(t *testing.T, timeout time.Duration) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		list, err := s.Nodes[2].Admin.Calls(t.Context(), api.CallQuery{})
		if len(list.Calls) > 0 {
			return fmt.Errorf("calls are listed: %+v", list.Calls)
		}
		return err
	})
}
