//go:build integration || soak

package subnets

import (
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/packaging/eventually"
)

// routeHook changes the router's table, as a cloud's API would.
func (n *network) routeHook(node int) string {
	return fmt.Sprintf(`#!/bin/sh
case $1 in
take) %[1]s ip route replace $2 via %[2]s ;;
drop) sleep 0.5; %[1]s ip route flush $2 via %[2]s ;;
esac`, strings.Join(n.router.Prefix(), " "), n.Nodes[node].Address)
}

func TestAHookMovesTheRouteOfAServiceAddress(t *testing.T) {
	n := newNetwork(t)
	n1, n3 := n.Nodes[0], n.Nodes[2]
	run := func(command string) string {
		return shell(t, n1.Within, "%s -c %s %s", n.Spec.Binary, n1.ConfigFile(), command)
	}
	contains(t, run("check || true"), "203.0.113.1 is in no subnet")
	n.installHook(t, 0, n.routeHook(0))
	must(t, os.Chmod(n.hooks[0], 0o775))
	contains(t, run("check || true"), "203.0.113.1 for phones", "writable by group")

	n.installHook(t, 0, n.routeHook(0))
	n.installHook(t, 1, n.routeHook(1))
	n.installHook(t, 2, "#!/bin/sh\necho quota exceeded; exit 1")
	call := n.start(t)
	contains(t, run("cluster srv | ldns-read-zone"), "SRV 10 10 5060 sip-n3.ims.test.", "sip-n3.ims.test. 300 IN A 203.0.113.3")
	contains(t, run("cluster srv --json"), `"data": "203.0.113.2"`)

	// Every node shows what only n3, or only the others, can detect.
	for _, node := range n.Nodes {
		contains(t, awaitAlarms(t, node, "address_hook_failed:n3", "address_unreachable:203.0.113.3"),
			`hook take 203.0.113.3: exit status 1, output "quota exceeded"`)
	}
	eventually.NoError(t, time.Minute, func() error { return hasMetric(t, n.hosts[0], "bellwether_addresses_unreachable 1") })
	n.installHook(t, 2, n.routeHook(2))
	awaitAlarms(t, n3)
	call()

	n.powerOffFirst(t)
	n.awaitRoute(t, "203.0.113.1 via 10.0.1.1", false)
	call()
	awaitAlarms(t, n3)

	// systemd stops the helper right after the node, while the drops still run.
	must(t, n3.Stop())
	must(t, n.helpers[2].Process.Signal(syscall.SIGTERM))
	must(t, n.helpers[2].Wait())
	n.awaitRoute(t, "via 10.0.3.1", false)
}

// awaitAlarms waits until a node shows exactly these address alarms, and returns their texts.
func awaitAlarms(t *testing.T, node *localcluster.Node, want ...string) (texts string) {
	t.Helper()
	eventually.NoError(t, time.Minute, func() error {
		status, err := node.Admin.Status(t.Context())
		var codes []string
		texts = ""
		for _, a := range status.Alarms {
			if strings.HasPrefix(a.Code, "address_") {
				codes, texts = append(codes, a.Code), texts+a.Text+"\n"
			}
		}
		if slices.Sort(codes); err == nil && !slices.Equal(codes, want) {
			return fmt.Errorf("alarms at %s: %v, want %v\n%s", node.Name, codes, want, texts)
		}
		return err
	})
	return texts
}

func hasMetric(t *testing.T, host netns.Namespace, line string) (err error) {
	var c net.Conn
	host.Do(t, func() { c, err = net.Dial("tcp", "127.0.0.1:9090") })
	must(t, err)
	defer func() { _ = c.Close() }()
	_, err = io.WriteString(c, "GET /metrics HTTP/1.0\r\n\r\n")
	must(t, err)
	body, err := io.ReadAll(c)
	if err == nil && !strings.Contains(string(body), "\n"+line+"\n") {
		return fmt.Errorf("the metrics lack %q", line)
	}
	return err
}

func contains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}
