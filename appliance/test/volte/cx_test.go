//go:build soak

package volte

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/handset"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/api"
	"bellwether/cscf/diameter"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// startHSS starts freeDiameter, with the peers that the wizard prints for Open5GS, as the relay to
// a node that is the HSS. It returns that node and the relay's address.
func startHSS(t *testing.T, lan netns.LAN) (hss *localcluster.Node, relay string) {
	const relayHost, hssHost = 50, 51
	hss = e2e.Start(t, localcluster.Spec{
		Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Nodes: []localcluster.NodeSpec{{
			Name: "hss", Address: lan.Addr(hssHost), Workers: []string{"p1", "i1", "s1"}, Within: lan.NewHost(t, hssHost).Prefix(),
			Setup: []string{fmt.Sprintf("diameter: {host: hss.home.test, realm: home.test, listen: '%v:3868', peers: [{host: relay.test, role: cscf, accept: %v}]}",
				lan.Addr(hssHost), lan.Addr(relayHost))},
		}},
	}).Nodes[0]

	dir := e2e.Dir(t)
	certificate := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN=relay.test", "-keyout", "relay.key", "-out", "relay.pem") // it needs one without TLS too
	certificate.Dir = dir
	must(t, certificate.Run())
	config := fmt.Sprintf(`Identity = "relay.test"; Realm = "test"; ListenOn = "%v"; No_SCTP; No_IPv6;
TLS_Cred = "relay.pem", "relay.key"; TLS_CA = "relay.pem";
`, lan.Addr(relayHost))
	for name, host := range map[string]int{"hss.home.test": hssHost, "ims.test": 1, "n1.ims.test": 1, "n2.ims.test": 2, "n3.ims.test": 3} {
		config += fmt.Sprintf("ConnectPeer = %q { ConnectTo = \"%v\"; No_TLS; No_SCTP; TwTimer = 6; };\n", name, lan.Addr(host))
	}
	must(t, os.WriteFile(filepath.Join(dir, "relay.conf"), []byte(config), 0o600))
	ns := lan.NewHost(t, relayHost)
	ns.Run(t, "ip link set eth0 mtu %d", handset.MTU)
	o := process.Options{Name: "freeDiameterd", Dir: dir}
	o.Start(t, o.Command(append(ns.Prefix(), "freeDiameterd", "-c", filepath.Join(dir, "relay.conf"))...))
	awaitPeer(t, hss)
	return hss, lan.Addr(relayHost).String()
}

// awaitPeer returns the name of the node of a cluster that has a Diameter connection.
func awaitPeer(t *testing.T, of *localcluster.Node) (node string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		all, err := of.Admin.HSSPeers(t.Context())
		i := slices.IndexFunc(all.Peers, func(p api.HSSPeer) bool { return p.State == string(diameter.Up) })
		if i < 0 {
			return errors.Join(err, fmt.Errorf("the peers are %+v", all.Peers))
		}
		node = all.Peers[i].Node
		return nil
	})
	return node
}

func TestANewHandsetOutlivesTheCxConnection(t *testing.T) {
	lan := newLAN(t)
	hss, relay := startHSS(t, lan)
	s := newSite(t, lan, 3, "diameter: {host: ims.test, hss_realm: home.test, peers: [{role: hss, connect: "+relay+"}]}")
	s.hss = hss
	s.set(t, "ha.takeovers_per_hour", "1000")
	awaitPeer(t, s.nodes[0])
	s.register(t, s.newSIM(t))

	var times []time.Duration
	for i := range *unplugs {
		c := s.newSIM(t)
		c.PCSCF = s.nodes[i%3].P()
		h := s.guest.New(t, c)
		name := awaitPeer(t, s.nodes[0])
		dead, began := slices.IndexFunc(s.nodes, func(n *localcluster.Node) bool { return n.Name == name }), time.Now()
		lan.Unplug(t, dead+1)
		h.Register()
		times = append(times, time.Since(began))
		e2e.Progress("%s unplugged: a new handset at %s has registered after %d ms", name, s.nodes[i%3].Name, times[i].Milliseconds())
		s.heal(t, dead)
	}
	slices.Sort(times)
	longest := times[len(times)-1]
	e2e.Progress("%d times: %d ms in the median, %d ms at most", len(times), times[len(times)/2].Milliseconds(), longest.Milliseconds())
	if soak.Exceeds(longest, 3*time.Second) {
		t.Errorf("a handset has registered after %v, want at most 3 s", longest)
	}
}
