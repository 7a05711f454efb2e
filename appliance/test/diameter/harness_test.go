//go:build integration || soak

package diameter

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/tshark"
	"bellwether/controller/api"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
)

const (
	domain  = "ims.test"
	timeout = time.Minute // guards against hangs
)

var simKey = aka.Key([]byte("0123456789abcdef"))

// TestMain runs the tests again in a namespace in which 10.77.0.0/16 is local, because
// freeDiameter ignores loopback addresses.
func TestMain(m *testing.M) {
	const inside = "DIAMETER_TEST_NAMESPACE"
	if os.Getenv(inside) != "" {
		os.Exit(e2e.Main(m))
	}
	const setup = `ip link set lo up && ip address add 10.77.0.1/16 dev lo && exec "$@"`
	err := syscall.Exec("/usr/bin/unshare", append([]string{"unshare", "--net", "sh", "-c", setup, "sh"}, os.Args...), append(os.Environ(), inside+"=1"))
	fmt.Fprintln(os.Stderr, "enter a network namespace:", err)
	os.Exit(1)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startCluster starts a node at each address, with the keys of a diameter section.
func startCluster(t testing.TB, section string, addresses ...string) *localcluster.Cluster {
	return e2e.Start(t, clusterSpec(t, section, addresses...))
}

func clusterSpec(t testing.TB, section string, addresses ...string) localcluster.Spec {
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9790}
	for i, address := range addresses {
		must(t, exec.Command("ip", "address", "replace", address, "dev", "lo").Run())
		n := fmt.Sprint(i + 1)
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: "n" + n, Address: netip.MustParseAddr(address), Workers: []string{"p" + n, "i" + n, "s" + n},
			Setup: []string{"diameter: {" + section + "}"},
		})
	}
	return spec
}

// provision stores a user: with a SIM if the name begins with "sim", else with a password.
func provision(t testing.TB, hss *localcluster.Cluster, user string, moreIdentities ...string) {
	t.Helper()
	s := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain}
	for _, identity := range append([]string{uri(user)}, moreIdentities...) {
		s.Identities = append(s.Identities, api.Identity{URI: identity})
	}
	key, ha1 := hex.EncodeToString(simKey[:]), digest.HA1(digest.MD5, s.IMPI, domain, e2e.Password)
	if e2e.AddSecrets(key, ha1); strings.HasPrefix(user, "sim") {
		s.AKA = &api.AKA{K: key, OPc: key, AMF: "8000"}
	} else {
		s.HA1.MD5 = ha1
	}
	must(t, hss.Nodes[0].Admin.AddSubscriber(t.Context(), s, true))
}

func uri(user string) string { return "sip:" + user + "@" + domain }

func newPhone(t testing.TB, user string, proxy netip.AddrPort) *phone.Phone {
	cfg := phone.Config{AOR: uri(user), Domain: domain, Proxy: proxy, LocalIP: netip.MustParseAddr("10.77.9.1"), Password: e2e.Password}
	if strings.HasPrefix(user, "sim") {
		cfg.Password, cfg.SIM = "", aka.NewSIM(simKey, simKey)
	}
	if user == "sim-ahead" {
		cfg.SIM.SetSQN(aka.NewSQN(1<<42, 0))
	}
	p, err := phone.New(cfg)
	must(t, err)
	t.Cleanup(p.Close)
	return p
}

func call(ctx context.Context, from *phone.Phone, target string, want int) error {
	r, err := from.Call(ctx, target, phone.CallOptions{Hold: 50 * time.Millisecond})
	if err == nil && r.Status != want {
		err = fmt.Errorf("call %s: got %d %s, want %d", target, r.Status, r.Reason, want)
	}
	return err
}

// startProgram runs another implementation until the end of the test.
func startProgram(t *testing.T, dir string, args ...string) *process.Process {
	o := process.Options{Name: args[0], Dir: dir}
	return o.Start(t, o.Command(args...))
}

// capture records the Diameter of a network. The result waits until tshark finds the
// answers to some commands, and fails the test if tshark warns of any message.
func capture(t *testing.T, network string) (check func(commands ...string)) {
	dir := e2e.Dir(t)
	file := filepath.Join(dir, "cx.pcap")
	startProgram(t, dir, "tcpdump", "-n", "-i", "lo", "-Z", "root", "-U", "-w", file, "tcp port 3868 and net "+network).Await(t, 0, "listening on")
	read := func(filter, field string) (string, error) {
		return tshark.Fields(t.Context(), file, filter, field, "-n", "-o", "tcp.analyze_sequence_numbers:false", "-E", "aggregator=/s")
	}
	return func(commands ...string) {
		t.Helper()
		eventually.NoError(t, timeout, func() error {
			answered, err := read("diameter.flags.request == 0", "diameter.cmd.code")
			for _, code := range commands {
				if !slices.Contains(strings.Fields(answered), code) {
					err = errors.Join(err, fmt.Errorf("the capture has no answer to command %s", code))
				}
			}
			return err
		})
		// Kamailio's SAR has a private AVP, 494, which tshark does not know.
		const faulty = "_ws.expert.severity >= error || (diameter && _ws.expert.severity >= warning && !(diameter.avp.code == 494))"
		if warnings, err := read(faulty, "_ws.expert.message"); err != nil || warnings != "" {
			t.Errorf("tshark: %v\n%s", err, warnings)
		}
	}
}

// awaitPeers waits until a cluster has that many Diameter connections.
func awaitPeers(t testing.TB, n *localcluster.Node, want int) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		response, err := http.Get(n.HTTP() + "/metrics")
		if err != nil {
			return err
		}
		text, err := io.ReadAll(response.Body)
		if got := len(regexp.MustCompile(`bellwether_diameter_peer_up\{.*\} 1\n`).FindAll(text, -1)); got != want {
			err = fmt.Errorf("%d peers are up, want %d", got, want)
		}
		return errors.Join(err, response.Body.Close())
	})
}

// wantOutput runs a command at a node. The output must have some texts, and no secret.
func wantOutput(t *testing.T, n *localcluster.Node, command string, texts ...string) {
	t.Helper()
	out, _ := exec.Command(e2e.Binary(t), append(strings.Fields(command), "--socket", n.AdminSocket())...).CombinedOutput()
	must(t, e2e.Search(command, string(out)))
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), text) {
			t.Errorf("%s: got\n%s\nwant %q", command, out, text)
		}
	}
}
