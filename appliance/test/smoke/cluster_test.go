package smoke

import (
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// start starts a node for each list of workers.
func start(t *testing.T, host func(int) netip.Addr, workers ...string) *localcluster.Cluster {
	spec := localcluster.Spec{Domain: domain, PortP: 25060, PortI: 24060, PortS: 26060, PortNode: 27400, PortHTTP: 29400}
	for i, list := range workers {
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i+1), Address: host(i + 1), Workers: strings.Fields(list), Setup: []string{"webcall: {port: 28080, balancer_port: 28090}"},
		})
	}
	return e2e.Start(t, spec)
}

// operate runs a command, with the password on its standard input.
func operate(t *testing.T, n *localcluster.Node, line string) {
	t.Helper()
	cmd := exec.CommandContext(hangContext(t), e2e.Binary(t), append(strings.Fields(line), "--socket", n.AdminSocket())...)
	cmd.Stdin = strings.NewReader(e2e.Password)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("bellwether %s: %v\n%s", line, err, out)
	}
}

func TestRegistrationsAndACallOutliveTheirNode(t *testing.T) {
	host := loopback.Network()
	c := start(t, host, "p1 i1 s1", "p2 i2 s2", "p3 i3 s3")
	n1 := c.Node("n1")
	operate(t, n1, "subscriber add alice --password-stdin")
	operate(t, n1, "subscriber add bob --password-stdin")
	alice, bob := register(t, "alice", host(101), n1.P()), register(t, "bob", host(102), c.Node("n2").P())
	end := call(t, alice, "bob")

	user, err := n1.Admin.User(hangContext(t), aor("alice"))
	must(t, err)
	e2e.Settle(t, c.Nodes...)
	i := slices.IndexFunc(c.Nodes, func(n *localcluster.Node) bool { return slices.Contains(n.Workers, user.SCSCF.Home) })
	victim, survivor := c.Nodes[i], c.Nodes[(i+1)%len(c.Nodes)]
	victim.Kill()
	eventually.NoError(t, soak.HangTimeout, func() error {
		workers, err := survivor.Admin.Workers(t.Context())
		if slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Kind != "i-cscf" && slices.Contains(victim.Workers, w.Serving) }) {
			return fmt.Errorf("%s is not failed over: %+v", victim.Name, workers)
		}
		return err
	})
	end()
	call(t, bob, "alice")()
}

func TestAVisitorHearsAnAgent(t *testing.T) {
	host := loopback.Network()
	c := start(t, host, "p1 i1 s1 w1")
	agent, err := echo.Listen("echo", host(101))
	must(t, err)
	defer func() { must(t, agent.Close()) }()
	operate(t, c.Nodes[0], "webcall group add sales --agent "+agent.URI())
	must(t, c.WaitWebCalls(hangContext(t)))
	eventually.NoError(t, soak.HangTimeout, func() error {
		s, err := c.Nodes[0].Admin.WebCalls(t.Context())
		if err == nil && len(s.Agents) == 0 {
			err = fmt.Errorf("no agent is known: %+v", s)
		}
		return err
	})

	v := visitor.Visitor{URL: fmt.Sprintf("ws://%v:28090/ws", host(1)), Local: netip.MustParseAddr("127.0.0.1"), Group: "sales", Hz: 1000}
	k, err := v.Dial(hangContext(t))
	must(t, err)
	must(t, k.Echo(hangContext(t)))
	must(t, k.HangUp())
}
