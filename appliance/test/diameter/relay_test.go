//go:build integration || soak

package diameter

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// The relay connects to the HSS by TLS, and the core connects to the relay by TCP.
// Nothing listens at the core's address: that entry only admits the core.
const relayConfig = `Identity = "dra.relay.test"; Realm = "relay.test";
ListenOn = "10.77.2.20"; No_SCTP; No_IPv6; TcTimer = 1;
TLS_Cred = "dra.relay.test.pem", "dra.relay.test.key"; TLS_CA = "ca.pem";
ConnectPeer = "hss.home.test" { ConnectTo = "10.77.2.10"; Port = 5868; };
ConnectPeer = "core.ims.test" { ConnectTo = "10.77.2.1"; No_TLS; TcTimer = 600; };
`

func writeCertificates(t *testing.T, dir string, hosts ...string) {
	for _, name := range append([]string{"ca"}, hosts...) {
		cmd := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
			"-subj", "/CN="+name, "-keyout", name+".key", "-out", name+".pem")
		if cmd.Dir = dir; name != "ca" {
			cmd.Args = append(cmd.Args, "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=DNS:"+name)
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("openssl: %v\n%s", err, out)
		}
	}
}

// diameterNode waits for all standbys, and returns the node of the oldest I-CSCF and another one.
func diameterNode(t *testing.T, c *localcluster.Cluster) (holder, other *localcluster.Node) {
	eventually.NoError(t, timeout, func() error {
		workers, err := c.Nodes[0].Admin.Workers(t.Context())
		if err != nil || slices.ContainsFunc(workers, func(w api.Worker) bool { return !w.Synced }) {
			return errors.Join(err, errors.New("a standby is not in sync"))
		}
		workers = slices.DeleteFunc(workers, func(w api.Worker) bool { return w.Kind != "i-cscf" })
		slices.SortFunc(workers, func(a, b api.Worker) int { return int(a.Group) - int(b.Group) })
		holder, other = c.Node(workers[0].Node), c.Node(workers[1].Node)
		return nil
	})
	return holder, other
}

func TestFreeDiameterRelaysBetweenTwoClusters(t *testing.T) {
	t.Parallel()
	ctx, dir, checkWire := t.Context(), e2e.Dir(t), capture(t, "10.77.2.0/24")
	writeCertificates(t, dir, "dra.relay.test", "hss.home.test")
	must(t, os.WriteFile(filepath.Join(dir, "relay.conf"), []byte(relayConfig), 0o600))
	hss := startCluster(t, fmt.Sprintf(`host: hss.home.test, realm: home.test, listen: 10.77.2.10:5868,
  certificate: %[1]s/hss.home.test.pem, key: %[1]s/hss.home.test.key, ca: %[1]s/ca.pem,
  peers: [{host: dra.relay.test, role: cscf, tls: true}]`, dir), "10.77.2.10")
	for _, user := range []string{"alice", "bob", "carol", "sim-ahead"} {
		provision(t, hss, user)
	}
	startProgram(t, dir, "freeDiameterd", "-c", filepath.Join(dir, "relay.conf"))
	core := startCluster(t, "host: core.ims.test, hss_realm: home.test, peers: [{host: dra.relay.test, role: hss, connect: 10.77.2.20}]",
		"10.77.2.1", "10.77.2.2", "10.77.2.3")
	holder, node := diameterNode(t, core)
	awaitPeers(t, hss.Nodes[0], 1)
	awaitPeers(t, node, 1)

	alice, sim := newPhone(t, "alice", node.P()), newPhone(t, "sim-ahead", node.P())
	must(t, alice.Register(ctx))
	must(t, sim.Register(ctx))
	must(t, call(ctx, alice, uri("sim-ahead"), 200))
	must(t, call(ctx, alice, uri("bob"), 480))
	wantOutput(t, node, "hss peers", "dra.relay.test hss up "+holder.Name)
	wantOutput(t, node, "hss probe alice", "LIR 2001 SUCCESS sip:core.ims.test hss.home.test")
	wantOutput(t, node, "hss probe nobody", "5001 ERROR_USER_UNKNOWN")
	wantOutput(t, node, "subscriber list", "outside HSS")
	wantOutput(t, node, "call trace --user alice --messages", "Digest-HA1: (hidden)", "UAA 2001 FIRST_REGISTRATION", "SAR")
	wantOutput(t, hss.Nodes[0], "call trace --user alice", "core.ims.test -> HSS MAR")

	t.Log("the process with the connection is killed")
	killed := time.Now()
	must(t, syscall.Kill(holder.Processes("worker")[0], syscall.SIGKILL))
	bob := newPhone(t, "bob", node.P())
	must(t, bob.Register(ctx))
	t.Logf("a new user has registered after %v", time.Since(killed))
	must(t, call(ctx, bob, uri("alice"), 200))

	t.Log("a PPR and an RTR arrive at the new connection")
	provision(t, hss, "alice", "tel:+4930123")
	must(t, hss.Nodes[0].Admin.RemoveSubscriber(ctx, "bob@"+domain))
	checkWire("257", "300", "301", "302", "303", "304", "305")
	eventually.NoError(t, timeout, func() error { return call(ctx, alice, uri("bob"), 604) })
	must(t, errors.Join(alice.Register(ctx), sim.Register(ctx)))

	t.Log("the HSS is lost")
	hss.Nodes[0].Kill()
	must(t, errors.Join(alice.Register(ctx), sim.Register(ctx)))
	must(t, call(ctx, sim, "tel:+4930123", 200))
	err := newPhone(t, "carol", node.P()).Register(ctx)
	if refusal, ok := errors.AsType[*phone.StatusError](err); !ok || refusal.Status != 504 {
		t.Errorf("a new user got %v, want 504", err)
	}
}
