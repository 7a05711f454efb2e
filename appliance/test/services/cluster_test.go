//go:build integration || soak

package services

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// hangTimeout ends a wait that would never end. It bounds nothing that is tested.
const hangTimeout = time.Minute

// The hosts of a cluster's network, beside the nodes.
const (
	peerHost  = 11
	phoneHost = 20
)

// cluster is three nodes with the subscribers alice and bob, and one trusted peer.
type cluster struct {
	*localcluster.Cluster
	host func(int) netip.Addr
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func hangContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	t.Cleanup(cancel)
	return ctx
}

func start(t *testing.T) cluster {
	host := loopback.Network()
	c := cluster{host: host, Cluster: e2e.Start(t, localcluster.Spec{
		Domain: "ims.test", PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9400,
		Nodes: []localcluster.NodeSpec{
			{Name: "n1", Address: host(1), Workers: []string{"p1", "i1", "s1"}},
			{Name: "n2", Address: host(2), Workers: []string{"p2", "i2", "s2"}},
			{Name: "n3", Address: host(3), Workers: []string{"p3", "i3", "s3"}},
		},
	})}
	c.run(t, "subscriber", "add", "alice", "--password-stdin")
	c.run(t, "subscriber", "add", "bob", "--password-stdin")
	c.run(t, "settings", "set", "sip.trusted_peers", host(peerHost).String())
	return c
}

// run runs a command of the program, and returns when every node has its effect.
func (c cluster) run(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(hangContext(t), e2e.Binary(t), append(args, "--socket", c.Nodes[0].AdminSocket())...)
	cmd.Stdin = strings.NewReader(e2e.Password + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	for _, n := range c.Nodes { // a follower catches up before it answers
		_, err := n.Admin.Settings(hangContext(t))
		must(t, err)
	}
	return string(out)
}

func (c cluster) register(t *testing.T, user string, cfg phone.Config) *phone.Phone {
	t.Helper()
	cfg.AOR, cfg.Password, cfg.Domain, cfg.LocalIP, cfg.Quiet = "sip:"+user+"@ims.test", e2e.Password, "ims.test", c.host(phoneHost), true
	p, err := phone.New(cfg)
	must(t, err)
	t.Cleanup(p.Close)
	must(t, p.Register(hangContext(t)))
	return p
}

// prepareFailover returns a function that kills the worker process of a user's S-CSCF, and
// waits for the standby.
func (c cluster) prepareFailover(t *testing.T, user string) func() {
	admin := c.Nodes[0].Admin
	must(t, crowd.WaitWhole(hangContext(t), admin))
	before, err := admin.User(hangContext(t), user)
	must(t, err)
	return func() {
		for _, pid := range c.Node("n" + before.SCSCF.Serving[1:]).Processes("worker") {
			must(t, syscall.Kill(pid, syscall.SIGKILL))
		}
		eventually.NoError(t, hangTimeout, func() error {
			now, err := admin.User(hangContext(t), user)
			if err == nil && now.SCSCF.Serving == before.SCSCF.Serving {
				err = errors.New("the S-CSCF has not failed over")
			}
			return err
		})
	}
}
