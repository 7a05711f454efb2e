//go:build integration || soak

package webcall

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const domain = "ims.test"

// cluster is three nodes. n1 and n2 have the proxies w1 and w2. n3 is never stopped,
// so pages load from its balancer and the test asks it.
type cluster struct {
	*localcluster.Cluster
	admin *api.Client
	url   string
}

// startCluster starts the nodes with the keys of their section webcall. With cscf, n1
// and n2 have the three CSCFs, too, and SIP and the pages use TLS.
func startCluster(t *testing.T, host func(int) netip.Addr, keys string, cscf bool) cluster {
	t.Helper()
	spec := newSpec(t)
	for i := 1; i <= 3; i++ {
		n := localcluster.NodeSpec{Name: fmt.Sprint("n", i), Address: host(i)}
		n.Setup = []string{"webcall: {" + keys + "}"}
		if cscf {
			ca := filepath.Join(identity.Dir(filepath.Join(spec.Dir, n.Name, "data")), pki.CAFile)
			n.Setup = []string{"webcall: {" + keys + ", tls: true, sip_ca: " + ca + "}", "tls: {certificate: built-in}"}
		}
		for _, kind := range "wpis" {
			if i < 3 && (kind == 'w' || cscf) {
				n.Workers = append(n.Workers, fmt.Sprintf("%c%d", kind, i))
			}
		}
		spec.Nodes = append(spec.Nodes, n)
	}
	nodes := e2e.Start(t, spec)
	c := cluster{nodes, nodes.Node("n3").Admin, fmt.Sprintf("http://%s:8090/", host(3))}
	if cscf {
		c.url = strings.Replace(c.url, "http", "https", 1)
	}
	c.prepare(t)
	return c
}

// newSpec returns a cluster without nodes.
func newSpec(t *testing.T) localcluster.Spec {
	return localcluster.Spec{Dir: e2e.Dir(t), Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9400}
}

// prepare waits for the ports of web calls, and lets groups move often and stay.
func (c cluster) prepare(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	defer cancel()
	must(t, c.WaitWebCalls(ctx))
	c.run(t, "settings set ha.giveback manual")
	c.run(t, "settings set ha.takeovers_per_hour 1000")
}

// run runs a command of the program against n3, and returns its output.
func (c cluster) run(t *testing.T, command string) string {
	t.Helper()
	args := append(strings.Fields(command), "--socket", c.Node("n3").AdminSocket())
	out, err := exec.CommandContext(t.Context(), c.Spec.Binary, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("bellwether %s: %v\n%s", command, err, out)
	}
	return string(out)
}

// addGroup runs webcall group add, and waits until the dispatcher has the group.
func (c cluster) addGroup(t *testing.T, name, options string) {
	t.Helper()
	c.run(t, "webcall group add "+name+" "+options)
	c.status(t, "the group has agents", func(s api.WebCallStatus) bool {
		return slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return slices.Contains(a.Groups, name) })
	})
}

// status waits for a status that satisfies ok.
func (c cluster) status(t *testing.T, what string, ok func(api.WebCallStatus) bool) (s api.WebCallStatus) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, what, func() (err error) {
		if s, err = c.admin.WebCalls(t.Context()); err == nil && !ok(s) {
			err = fmt.Errorf("the status is %+v", s)
		}
		return err
	})
	return s
}

func (c cluster) registered(t *testing.T) {
	t.Helper()
	c.status(t, "the proxies are registered", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 2 && s.Proxies[0].Registration == "registered" && s.Proxies[1].Registration == "registered"
	})
}

func (c cluster) idle(t *testing.T) {
	t.Helper()
	c.status(t, "no call is left", func(s api.WebCallStatus) bool {
		return s.Silent == 0 && len(s.Calls) == 0 && !slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return a.Calls > 0 })
	})
}

func (c cluster) inSync(t *testing.T) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, "every standby is in sync", func() error {
		workers, err := c.admin.Workers(t.Context())
		if i := slices.IndexFunc(workers, func(w api.Worker) bool { return !w.Connected || !w.Synced && w.Kind != "i-cscf" }); i >= 0 {
			return fmt.Errorf("%+v", workers[i])
		}
		return err
	})
}

// server waits until every standby is in sync, and returns the worker that serves the
// first call, with its node.
func (c cluster) server(t *testing.T) (string, *localcluster.Node) {
	t.Helper()
	c.inSync(t)
	worker := c.status(t, "a call is listed", func(s api.WebCallStatus) bool { return len(s.Calls) > 0 }).Calls[0].Worker
	return worker, c.Node("n" + worker[1:])
}

// moved waits until the first call is served by another worker, with its page attached.
func (c cluster) moved(t *testing.T, from string) {
	t.Helper()
	c.status(t, "the call has left "+from, func(s api.WebCallStatus) bool {
		return len(s.Calls) > 0 && s.Calls[0].Worker != from && !s.Calls[0].Detached
	})
}

// signal sends a signal to every process of a node.
func signal(t *testing.T, n *localcluster.Node, s syscall.Signal) {
	t.Helper()
	for _, pid := range append(n.Processes(""), n.PID()) {
		must(t, syscall.Kill(pid, s))
	}
}

// killProcess kills a node's worker process. While the supervisor is stopped, no new
// process races with the standby.
func (c cluster) killProcess(t *testing.T) {
	t.Helper()
	worker, node := c.server(t)
	must(t, syscall.Kill(node.PID(), syscall.SIGSTOP))
	defer func() { must(t, syscall.Kill(node.PID(), syscall.SIGCONT)) }()
	must(t, syscall.Kill(node.Processes("worker")[0], syscall.SIGKILL))
	c.moved(t, worker)
}

// freezeNode stops a node until the call has moved. Like an unplugged node it sends
// nothing, not even a reset.
func (c cluster) freezeNode(t *testing.T) {
	t.Helper()
	worker, node := c.server(t)
	signal(t, node, syscall.SIGSTOP)
	defer signal(t, node, syscall.SIGCONT)
	c.moved(t, worker)
}
