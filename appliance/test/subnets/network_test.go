//go:build integration || soak

package subnets

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
)

const domain, password = "ims.test", "routed-password"

// TestMain restarts the tests in a network namespace, which is the host of the phones.
func TestMain(m *testing.M) {
	const isolated = "SUBNETS_ISOLATED"
	if os.Getenv(isolated) != "" {
		os.Exit(e2e.Main(m))
	}
	args := append([]string{"env", isolated + "=1", "unshare", "--net"}, os.Args...)
	panic(syscall.Exec("/usr/bin/env", args, os.Environ()))
}

// network has node N at 10.0.N.1, with the service address 203.0.113.N, the phones at
// 10.0.9.1, and the router at .254 of each subnet.
type network struct {
	*localcluster.Cluster
	router  netns.Namespace
	hosts   []netns.Namespace
	hooks   []string
	helpers []*exec.Cmd
}

// newNetwork starts the address helpers, but installs no hook and starts no node.
func newNetwork(t *testing.T) *network {
	n := &network{router: netns.New(t)}
	shell(t, n.router.Prefix(), "echo 1 >/proc/sys/net/ipv4/ip_forward")
	n.connect(t, nil, 9)
	t.Cleanup(func() { shell(t, nil, "ip link delete eth0") })
	helper := filepath.Join(e2e.Dir(t), "addresses")
	shell(t, nil, "go build -o %s bellwether/appliance/cmd/addresses", helper)
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090}
	for i := byte(1); i <= 3; i++ {
		host, leases, hook := netns.New(t), e2e.Dir(t), filepath.Join(e2e.Dir(t), "hook")
		n.connect(t, host.Prefix(), i)
		env := []string{"env", hostaddr.LeasesVariable + "=" + leases, hostaddr.HookVariable + "=" + hook}
		n.hosts, n.hooks = append(n.hosts, host), append(n.hooks, hook)
		n.helpers = append(n.helpers, daemon(t, host.Command(append(env, helper, leases)...)))
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i), Workers: strings.Fields(fmt.Sprintf("p%[1]d i%[1]d s%[1]d", i)), Within: append(host.Prefix(), env...),
			Address: netip.AddrFrom4([4]byte{10, 0, i, 1}), Service: netip.AddrFrom4([4]byte{203, 0, 113, i}),
		})
	}
	n.Cluster = e2e.Create(t, spec)
	return n
}

func (n *network) connect(t *testing.T, host []string, subnet byte) {
	shell(t, host, `%[1]s ip link add port%[2]d up type veth peer name eth0 netns $$
		%[1]s ip address add 10.0.%[2]d.254/24 dev port%[2]d
		ip link set lo up; ip link set eth0 up; ip address add 10.0.%[2]d.1/24 dev eth0
		ip route add default via 10.0.%[2]d.254`, strings.Join(n.router.Prefix(), " "), subnet)
}

func (n *network) installHook(t *testing.T, node int, script string) {
	next := n.hooks[node] + ".new"
	must(t, errors.Join(os.WriteFile(next, []byte(script), 0o700), os.Chmod(next, 0o755), os.Rename(next, n.hooks[node])))
}

// start starts the nodes, and registers a phone at n1 and one at n2. The returned function
// makes each phone call the other.
func (n *network) start(t *testing.T) (call func()) {
	must(t, n.Start())
	eventually.NoError(t, time.Minute, func() error { return n.Ready(t.Context()) })
	users := []string{"alice@" + domain, "bob@" + domain}
	var phones []*phone.Phone
	for i, user := range users {
		_, err := n.Nodes[i].Admin.ImportSubscribers(t.Context(), []api.NewSubscriber{{
			IMPI: user, Realm: domain, Identities: []api.Identity{{URI: "sip:" + user}},
			HA1: api.Credentials{MD5: digest.HA1(digest.MD5, user, domain, password), SHA256: digest.HA1(digest.SHA256, user, domain, password)},
		}})
		must(t, err)
		p, err := phone.New(phone.Config{AOR: "sip:" + user, IMPI: user, Password: password, Domain: domain,
			Proxy: n.Nodes[i].P(), LocalIP: netip.MustParseAddr("10.0.9.1"), ToneHz: 700})
		must(t, err)
		t.Cleanup(p.Close)
		must(t, p.Register(t.Context()))
		phones = append(phones, p)
	}
	eventually.NoError(t, time.Minute, func() error {
		workers, err := n.Nodes[1].Admin.Workers(t.Context())
		if slices.ContainsFunc(workers, func(w api.Worker) bool { return !w.Synced || w.Standby == "" }) {
			return fmt.Errorf("not in sync: %+v", workers)
		}
		return err
	})
	return func() {
		t.Helper()
		for i, p := range phones {
			if r, err := p.Call(t.Context(), "sip:"+users[1-i], phone.CallOptions{Hold: time.Millisecond}); err != nil || r.Status != 200 {
				t.Fatalf("call to %s: %+v, %v", users[1-i], r, err)
			}
		}
	}
}

// powerOffFirst ends n1 without a chance to withdraw its route.
func (n *network) powerOffFirst(t *testing.T) {
	n.hosts[0].Run(t, "ip address flush dev eth0")
	must(t, n.helpers[0].Process.Kill())
	n.Nodes[0].Kill()
}

// awaitRoute waits until the router has, or lacks, a route that contains a text.
func (n *network) awaitRoute(t *testing.T, route string, want bool) {
	t.Helper()
	eventually.NoError(t, time.Minute, func() error {
		if routes := shell(t, n.router.Prefix(), "ip route"); strings.Contains(routes, route) != want {
			return fmt.Errorf("want route %q: %v; the router has:\n%s", route, want, routes)
		}
		return nil
	})
}

func daemon(t *testing.T, cmd *exec.Cmd) *exec.Cmd {
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return cmd
}

func shell(t *testing.T, prefix []string, format string, args ...any) string {
	t.Helper()
	words := slices.Concat(prefix, []string{"sh", "-ec", fmt.Sprintf(format, args...)})
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", words, err, out)
	}
	return string(out)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
