//go:build soak

package seam

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/seam/testdata/toy"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// hangTimeout ends a wait that would never end. It bounds nothing that is tested.
const hangTimeout = time.Minute

// cluster is three nodes of the program with the toy kind. The configurations of n1
// and n2 list the toy workers t1 and t2; that of n3 lists no workers. The test stops
// only n1 or n2, and so asks n3.
type cluster struct {
	*localcluster.Cluster
	n3 *localcluster.Node
}

// create writes the files of three nodes without toy workers.
func create(t *testing.T, binary string) *localcluster.Cluster {
	t.Helper()
	host := loopback.Network()
	return e2e.Create(t, localcluster.Spec{
		Binary: binary, Domain: "ims.test",
		PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9400,
		Nodes: []localcluster.NodeSpec{
			{Name: "n1", Address: host(1), Workers: []string{"p1", "i1", "s1"}},
			{Name: "n2", Address: host(2), Workers: []string{"p2", "i2", "s2"}},
			{Name: "n3", Address: host(3)},
		},
	})
}

func start(t *testing.T) cluster {
	t.Helper()
	c := create(t, buildWithToy(t))
	// This process is built without the toy kind, so localcluster cannot write it.
	editConfig(t, c.Node("n1"), `workers: \[`, "workers: [{id: t1, kind: toy}, ")
	editConfig(t, c.Node("n2"), `workers: \[`, "workers: [{id: t2, kind: toy}, ")
	editConfig(t, c.Node("n3"), `workers: .*\n`, "")
	must(t, c.Start())
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()
	must(t, c.WaitReady(ctx))
	return cluster{c, c.Node("n3")}
}

func editConfig(t *testing.T, n *localcluster.Node, pattern, replacement string) {
	t.Helper()
	text, err := os.ReadFile(n.ConfigFile())
	must(t, err)
	must(t, os.WriteFile(n.ConfigFile(), regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600))
}

// waitWorker waits until the status of a worker satisfies ok, and returns that status.
func (c cluster) waitWorker(t *testing.T, id, what string, ok func(api.Worker) bool) (w api.Worker) {
	t.Helper()
	eventually.Holds(t, hangTimeout, id+" "+what, func() (err error) {
		if w, err = c.n3.Admin.Worker(t.Context(), id); err == nil && !ok(w) {
			err = fmt.Errorf("its status is %+v", w)
		}
		return err
	})
	return w
}

// synced waits until the standby of a worker's group is in sync, and returns the
// worker's status.
func (c cluster) synced(t *testing.T, id string) api.Worker {
	t.Helper()
	return c.waitWorker(t, id, "has a standby in sync", func(w api.Worker) bool { return w.Connected && w.Synced })
}

// nodeOf returns the node of a toy worker: n1 for t1.
func (c cluster) nodeOf(id string) *localcluster.Node {
	return c.Node("n" + strings.TrimPrefix(id, "t"))
}

// run runs a command of the program against n3, and returns its output.
func (c cluster) run(t *testing.T, command string) (string, error) {
	args := append(strings.Fields(command), "--socket", c.n3.AdminSocket())
	out, err := exec.CommandContext(t.Context(), c.Spec.Binary, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("bellwether %s: %w\n%s", command, err, out)
	}
	return string(out), err
}

func (c cluster) mustRun(t *testing.T, command string) string {
	t.Helper()
	out, err := c.run(t, command)
	must(t, err)
	return out
}

var client = &http.Client{Timeout: hangTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

// response is that of a toy listener, after any redirect.
type response struct {
	status int
	body   string
	from   netip.Addr
}

func send(method string, n *localcluster.Node, port uint16, path, body string) (response, error) {
	req, err := http.NewRequest(method, "http://"+netip.AddrPortFrom(n.Address, port).String()+path, strings.NewReader(body))
	if err != nil {
		return response{}, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return response{}, err
	}
	text, err := io.ReadAll(resp.Body)
	from, _ := netip.ParseAddr(resp.Request.URL.Hostname())
	return response{resp.StatusCode, string(text), from}, errors.Join(err, resp.Body.Close())
}

// request sends a request by the Front hook of n3 and waits until the group is served.
// The request is repeated after a 503 or a failed connection; any other response is final.
func (c cluster) request(t *testing.T, method, path, body string) (r response) {
	t.Helper()
	eventually.Holds(t, hangTimeout, method+" "+path+" is served", func() (err error) {
		if r, err = send(method, c.n3, toy.FrontPort, path, body); err == nil && r.status == http.StatusServiceUnavailable {
			err = errors.New(r.body)
		}
		return err
	})
	if r.status != http.StatusOK {
		t.Fatalf("%s %s: got %d %s, want 200", method, path, r.status, r.body)
	}
	return r
}

// closed returns nil if nothing listens at a node's toy port.
func closed(n *localcluster.Node) error {
	if _, err := send(http.MethodGet, n, toy.WorkerPort, "/t1/a", ""); !errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("node %s did not refuse the connection: %v", n.Name, err)
	}
	return nil
}
