//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"os"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

const (
	domain   = "acceptance.test"
	password = e2e.Password // of every subscriber
	upWithin = 30 * time.Second
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// freshNet returns a loopback network of its own for a cluster or for phones:
// addr(n) is its host n. Nothing else in the tests uses it.
func freshNet() (addr func(host int) netip.Addr) {
	return loopback.Network()
}

// workersOf is which workers run on which node.
type workersOf map[string][]string

// usual is two P-, I- and S-CSCFs on two nodes and a third controller.
var usual = workersOf{"n1": {"p1", "i1", "s1"}, "n2": {"p2", "i2", "s2"}, "n3": nil}

// start runs a cluster of its own for a test and stops it at its end.
func start(t testing.TB, w workersOf, change func(*localcluster.Spec)) *localcluster.Cluster {
	t.Helper()
	spec := specOf("", w)
	if change != nil {
		change(&spec)
	}
	return e2e.Start(t, spec)
}

// specOf describes a cluster on addresses of its own.
func specOf(dir string, w workersOf) localcluster.Spec {
	addr := freshNet()
	spec := localcluster.Spec{
		Dir: dir, Domain: domain,
		PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		SIP: []string{"min_expires: 1"},
	}
	for i := range len(w) {
		name := fmt.Sprintf("n%d", i+1)
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{Name: name, Address: addr(i + 1), Workers: w[name]})
	}
	return spec
}

// quick is a cluster that tests share for what takes long: its timers run ten
// times as fast (T1 is 50 ms), and it wants registrations of at least a minute.
// All its subscribers have an MD5 and a SHA-256 secret: see subscribe.
var quick = e2e.Shared{Spec: func() localcluster.Spec {
	s := specOf("", usual)
	s.SIP = []string{"t1_ms: 50", "min_expires: 60", "default_expires: 600", "max_expires: 7200"}
	return s
}}

func quickCluster(t testing.TB) *localcluster.Cluster { return quick.Use(t) }

// shared is the cluster of the usual shape that all tests share which break
// nothing. Tests use subscribers of their own: see subscribe.
var shared = e2e.Shared{Spec: func() localcluster.Spec { return specOf("", usual) }}

func sharedCluster(t testing.TB) *localcluster.Cluster { return shared.Use(t) }

// subscribe stores n subscribers PREFIX0000.. with the common password and
// returns their user parts. Their IMPI is user@domain, their IMPU sip:user@domain.
func subscribe(t testing.TB, c *localcluster.Cluster, prefix string, n int) []string {
	t.Helper()
	var users []string
	var all []api.NewSubscriber
	for i := range n {
		u := fmt.Sprintf("%s%04d", prefix, i)
		users = append(users, u)
		all = append(all, subscriber(u))
	}
	if _, err := c.Nodes[0].Admin.ImportSubscribers(within(t, 10*time.Second), all); err != nil {
		t.Fatal(err)
	}
	return users
}

func subscriber(user string, more ...api.Identity) api.NewSubscriber {
	impi := user + "@" + domain
	ha1 := api.Credentials{
		MD5:    digest.HA1(digest.MD5, impi, domain, password),
		SHA256: digest.HA1(digest.SHA256, impi, domain, password),
	}
	e2e.AddSecrets(ha1.MD5, ha1.SHA256)
	return api.NewSubscriber{
		IMPI: impi, Realm: domain, HA1: ha1,
		Identities: append([]api.Identity{{URI: "sip:" + impi}}, more...),
	}
}
