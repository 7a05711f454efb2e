//go:build soak

package subnets

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/packaging/eventually"
)

func TestTheBGPExampleOfTheDocsSurvivesAFailover(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/subnets.md")
	must(t, err)
	example := func(language string) string {
		_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
		text, _, _ := strings.Cut(rest, "```")
		return text
	}
	bird := func(ns netns.Namespace, config string) (control string) {
		file := filepath.Join(e2e.Dir(t), "bird")
		must(t, os.WriteFile(file, []byte(config), 0o600))
		daemon(t, ns.Command("bird", "-f", "-c", file, "-s", file+".ctl"))
		return file + ".ctl"
	}
	n := newNetwork(t)
	router := "protocol device {}\nprotocol bfd {}\nprotocol kernel { ipv4 { export all; }; }\n"
	for i, node := range n.Nodes {
		n.installHook(t, i, example("sh"))
		bird(n.hosts[i], strings.ReplaceAll(example("bird"), "10.0.1.", fmt.Sprintf("10.0.%d.", i+1)))
		router += fmt.Sprintf("protocol bgp { local as 65000; neighbor %s as 65001; bfd on; ipv4 { import all; export none; }; }\n", node.Address)
	}
	control := bird(n.router, router)
	call := n.start(t)
	call()
	eventually.NoError(t, time.Minute, func() error {
		out := shell(t, nil, "birdc -s %s show bfd sessions", control)
		if strings.Count(out, " Up ") != len(n.Nodes) {
			return fmt.Errorf("BFD is not up:\n%s", out)
		}
		return nil
	})

	n.powerOffFirst(t)
	began := time.Now()
	n.awaitRoute(t, "203.0.113.1 via 10.0.1.1", false)
	n.awaitRoute(t, "203.0.113.1 via", true)
	t.Logf("the route moved after %v", time.Since(began))
	call()
	awaitAlarms(t, n.Nodes[1])

	must(t, n.Nodes[2].Stop())
	n.awaitRoute(t, "via 10.0.3.1", false)
}
