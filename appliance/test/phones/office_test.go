//go:build integration || soak

package phones

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

const domain = "phones.test"

var transports = []string{"udp", "tcp", "tls"}

// office is a cluster of three nodes, and two NATs with phones. The phones' server
// is the first node, which runs no worker.
type office struct {
	cluster  *localcluster.Cluster
	public   netns.LAN
	nodeNS   []netns.Namespace
	nats     [2]netns.NAT // the second one chooses random ports
	baresip  []*phone     // one for each of transports
	linphone []*phone     // likewise
	users    int
}

func newOffice(t *testing.T, within ...string) *office {
	t.Helper()
	public := netns.NewLAN(t, [3]byte{10, 89, 0})
	return newOfficeOn(t, public, public.NewHost, within...)
}

// newOfficeOn puts the nodes on hosts of a LAN.
func newOfficeOn(t *testing.T, public netns.LAN, newHost func(testing.TB, int) netns.Namespace, within ...string) *office {
	t.Helper()
	private := [3]byte{192, 168, 1}
	o := &office{public: public, nats: [2]netns.NAT{netns.NewNAT(t, public, 201, private, ""), netns.NewNAT(t, public, 202, private, "fully-random")}}
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090}
	for i, workers := range [][]string{nil, {"p2", "i2", "s2"}, {"p3", "i3", "s3"}} {
		ns := newHost(t, i+1)
		o.nodeNS = append(o.nodeNS, ns)
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i+1), Address: public.Addr(i + 1), Service: public.Addr(i + 11),
			Workers: workers, Within: append(ns.Prefix(), within...), Setup: []string{"tls:", "  certificate: built-in"},
		})
	}
	o.cluster = e2e.Start(t, spec)
	o.awaitStandbys(t)
	return o
}

func (o *office) server() *localcluster.Node { return o.cluster.Nodes[0] }

func (o *office) awaitStandbys(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	must(t, crowd.WaitWhole(ctx, o.server().Admin))
}

// subscribe adds the next extension as an operator does, and returns its account
// with a namespace behind a NAT.
func (o *office) subscribe(t *testing.T, transport string, behind netns.NAT) (account, netns.Namespace) {
	t.Helper()
	o.users++
	a := account{fmt.Sprint(1000 + o.users), e2e.Password, o.server().Service.String(), transport}
	cmd := exec.Command(e2e.Binary(t), "-c", o.server().ConfigFile(), "subscriber", "add", a.user, "--password-stdin")
	cmd.Stdin = strings.NewReader(a.password + "\n")
	run(t, cmd)
	return a, behind.NewHost(t, 20+o.users)
}

// startPhones starts both phones for each transport, behind different NATs, and
// waits until all have registered. Layouts 0 and 1 swap the NATs.
func (o *office) startPhones(t *testing.T, layout int) {
	t.Helper()
	hosts := fmt.Sprintln(o.server().Service, domain)
	ca := filepath.Join(identity.Dir(o.server().DataDir()), "ca.pem")
	for i, transport := range transports {
		a, ns := o.subscribe(t, transport, o.nats[(layout+i)%2])
		o.baresip = append(o.baresip, startBaresip(t, ns, a))
		a, ns = o.subscribe(t, transport, o.nats[(layout+i+1)%2])
		if transport == "tls" {
			a.server = domain // linphonec checks the certificate, which names the domain
		}
		o.linphone = append(o.linphone, startLinphone(t, ns, a, hosts, ca))
	}
	for _, p := range o.phones() {
		p.await(t, registered, "")
		o.checkFlow(t, p.account)
	}
}

func (o *office) phones() []*phone { return slices.Concat(o.baresip, o.linphone) }

// checkFlow checks that the cluster has one contact of an account, over its
// transport and from a NAT's address.
func (o *office) checkFlow(t *testing.T, a account) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		u, err := o.server().Admin.User(t.Context(), "sip:"+a.user+"@"+domain)
		if err != nil {
			return err
		}
		if len(u.Contacts) != 1 || !strings.HasPrefix(strings.ToLower(u.Contacts[0].Flow), a.transport+" ") ||
			!slices.ContainsFunc(o.nats[:], func(n netns.NAT) bool { return strings.Contains(u.Contacts[0].Flow, n.Public.String()) }) {
			return fmt.Errorf("%s has contacts %+v, want one over %s from a NAT", a.user, u.Contacts, a.transport)
		}
		return nil
	})
}

// checkTrace checks that the trace of an account's user has its REGISTER, in which
// the server's address stands for the domain.
func (o *office) checkTrace(t *testing.T, a account) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		trace, err := o.server().Admin.Trace(t.Context(), api.TraceQuery{User: a.user + "@" + a.server, Limit: 100})
		if err == nil && !slices.ContainsFunc(trace.Messages, func(m api.TraceMessage) bool { return strings.HasPrefix(m.Raw, "REGISTER ") }) {
			return fmt.Errorf("the trace of %s has %d messages, and no REGISTER", a.user, len(trace.Messages))
		}
		return err
	})
}

// powerOff kills a node and takes it off the network, and waits until other nodes
// have its groups and its service address.
func (o *office) powerOff(t *testing.T, i int) {
	t.Helper()
	lost := o.cluster.Nodes[i]
	e2e.Progress("    power off %s", lost.Name)
	o.nodeNS[i].Run(t, "ip link set eth0 down")
	lost.Kill()
	eventually.NoError(t, timeout, func() error {
		st, err := o.cluster.Nodes[2-i/2].Admin.Status(t.Context())
		if err != nil {
			return err
		}
		for _, w := range st.Workers {
			if w.Serving == "" || slices.Contains(lost.Workers, w.Serving) {
				return fmt.Errorf("the group of %s has not failed over", w.ID)
			}
		}
		for _, n := range st.Nodes {
			if n.Name == lost.Name && (n.Holder == "" || n.Holder == n.Name) {
				return fmt.Errorf("the service address of %s has not moved", n.Name)
			}
		}
		return nil
	})
}

// step runs a subtest. A failure ends the test, since the phones are then in an
// unknown state.
func step(t *testing.T, name string, f func(t *testing.T)) {
	t.Helper()
	if !t.Run(name, f) {
		t.FailNow()
	}
}
