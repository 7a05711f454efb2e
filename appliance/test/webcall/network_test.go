//go:build integration || soak

package webcall

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Hosts of the company's LAN, beside the nodes 1 to 3.
const (
	nginxHost    = 4
	kamailioHost = 10
	aliceHost    = 11
	serviceHosts = 20 // plus the number of a node: its service address
)

// internet is an office behind a 1:1 NAT, and a visitor behind a NAT with random
// ports. The office has one agent, alice.
type internet struct {
	office
	public        netns.LAN
	company, home netns.NAT
	laptop        netns.Namespace // the visitor's
	inFirefox     bool
}

func newInternet(t *testing.T) *internet {
	t.Helper()
	w := &internet{public: netns.NewLAN(t, [3]byte{203, 0, 113})}
	w.company = netns.NewNAT(t, w.public, 100, [3]byte{10, 0, 0}, "")
	w.home = netns.NewNAT(t, w.public, 101, [3]byte{192, 168, 1}, "fully-random")
	w.laptop = w.home.NewHost(t, 2)
	return w
}

// newServer makes a host of the company, with the same number on the public LAN.
func (w *internet) newServer(t *testing.T, host int) netns.Namespace {
	t.Helper()
	w.company.Map(t, host, w.public.Addr(host))
	return w.company.NewHost(t, host)
}

// start starts the office and the browser. keys returns further keys of a node's
// section webcall, and url is where pages reach the balancer.
func (w *internet) start(t *testing.T, url string, keys func(node int) string) {
	t.Helper()
	pbx := w.company.Private.Addr(kamailioHost)
	spec := newSpec(t)
	for i := 1; i <= 3; i++ {
		n := localcluster.NodeSpec{Name: fmt.Sprint("n", i), Address: w.company.Private.Addr(i), Within: w.newServer(t, i).Prefix()}
		n.Service = w.company.Private.Addr(serviceHosts + i)
		w.company.Map(t, serviceHosts+i, w.public.Addr(serviceHosts+i))
		n.Setup = []string{"tls: {certificate: built-in}", fmt.Sprintf(
			`webcall: {server: %v, user: web, password: %s, register: true, origins: ["*"], visitor_rate: 0, public_address: %v, %s}`,
			pbx, e2e.Password, w.public.Addr(i), keys(i))}
		if i < 3 {
			n.Workers = []string{fmt.Sprint("w", i)}
		}
		spec.Nodes = append(spec.Nodes, n)
	}
	w.company.NewHost(t, kamailioHost).Do(t, func() { startKamailio(t, pbx) })
	w.company.NewHost(t, aliceHost).Do(t, func() {
		w.alice = startPhone(t, "alice", w.company.Private.Addr(aliceHost), 1000, pbx.String(), "")
	})
	nodes := e2e.Start(t, spec)
	w.cluster = cluster{nodes, nodes.Node("n3").Admin, url}
	w.company.Router.Do(t, func() { w.prepare(t) })
	w.registered(t)
	w.addGroup(t, "sales", "--wrap-up 0s --agent "+w.alice.uri)
	w.laptop.Do(t, func() {
		if w.inFirefox {
			w.browser = startFirefox(t)
		} else {
			w.browser = startBrowser(t, w.laptop.Prefix()...)
		}
	})
}

// serviceURL returns the URL of the balancer at a node's service address.
func (w *internet) serviceURL(node int) string {
	return fmt.Sprintf("https://%v:8090/", w.public.Addr(serviceHosts+node))
}

// startDirect starts an internet in which pages reach the nodes themselves, by HTTPS.
func startDirect(t *testing.T) *internet {
	t.Helper()
	w := newInternet(t)
	w.start(t, fmt.Sprintf("https://%v:8090/", w.public.Addr(3)), func(int) string { return "tls: true" })
	return w
}

// serving returns the worker that serves the first call, and its node as a host.
func (w *internet) serving(t *testing.T) (worker string, host int) {
	t.Helper()
	worker, node := w.server(t)
	return worker, slices.Index(w.Nodes, node) + 1
}

// unplugNode takes the node of the first call off the network, and returns when the
// call has moved. The node's processes run on, and plug brings it back.
func (w *internet) unplugNode(t *testing.T) (plug func()) {
	t.Helper()
	worker, host := w.serving(t)
	w.company.Private.Unplug(t, host)
	w.moved(t, worker)
	return func() { w.company.Private.Plug(t, host) }
}

// selectedPair describes the candidate pair of the widget's open connection: the
// protocol, the address that the proxy sees, and the proxy's address and port.
const selectedPair = `(async () => {
	const open = peers.filter((peer) => peer.connectionState !== "closed");
	if (open.length !== 1) return open.length + " connections";
	const stats = await open[0].getStats();
	const pair = stats.get([...stats.values()].find((s) => s.type === "transport")?.selectedCandidatePairId);
	if (!pair) return "no pair";
	const local = stats.get(pair.localCandidateId), remote = stats.get(pair.remoteCandidateId);
	return local.protocol + " " + local.address + " " + remote.address + ":" + remote.port;
})()`

// talksOver checks the sound in both directions, and that it goes by a protocol between
// an address and the public address of the call's node.
func (w *internet) talksOver(t *testing.T, visitor *tab, protocol string, from netip.Addr) {
	t.Helper()
	talk(t, visitor, w.alice)
	_, host := w.serving(t)
	want := fmt.Sprintf("%s %v %v:8080", protocol, from, w.public.Addr(host))
	eventually.Holds(t, soak.HangTimeout, "the selected pair is "+want, func() error {
		if got := evaluate[string](t, visitor, selectedPair); got != want {
			return fmt.Errorf("it is %q", got)
		}
		return nil
	})
}
