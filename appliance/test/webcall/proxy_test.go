//go:build integration || soak

package webcall

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/lab/standalone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// proxy is a bellwether webcall serve, which costs less than a cluster.
type proxy struct{ standalone.Node }

// startProxy starts a proxy that any site may call through. Its group default has an
// agent that nobody calls.
func startProxy(t *testing.T, addr netip.Addr, flags ...string) proxy {
	t.Helper()
	unused := "sip:unused@" + netip.AddrPortFrom(addr, 5060).String()
	return runServe(t, "", append([]string{"--address", addr.String(), "--agent", unused, "--origin", "*"}, flags...)...)
}

func runServe(t *testing.T, password string, flags ...string) proxy {
	t.Helper()
	cmd := exec.Command(e2e.Binary(t), append([]string{"webcall", "serve", "--json"}, flags...)...)
	cmd.Env = append(os.Environ(), "TMPDIR="+e2e.Dir(t), "BELLWETHER_SIP_PASSWORD="+password)
	serve := run(t, "webcall serve", cmd)
	t.Cleanup(func() {
		must(t, cmd.Process.Signal(syscall.SIGINT))
		_ = serve.Wait() // it has stopped its node
	})
	var p proxy
	must(t, json.Unmarshal([]byte(serve.Expect(t, `(?s)\{.*"config".*\}`)[0]), &p.Node))
	return p
}

// run runs a command of the program against the proxy's node, and returns its output.
func (p proxy) run(t *testing.T, command string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), e2e.Binary(t), append(strings.Fields(command), "--config", p.Config)...).CombinedOutput()
	if err != nil {
		t.Fatalf("bellwether %s: %v\n%s", command, err, out)
	}
	return string(out)
}

// status waits until webcall status satisfies ok.
func (p proxy) status(t *testing.T, what string, ok func(api.WebCallStatus) bool) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, what, func() error {
		var s api.WebCallStatus
		must(t, json.Unmarshal([]byte(p.run(t, "webcall status --json")), &s))
		if !ok(s) {
			return fmt.Errorf("the status is %+v", s)
		}
		return nil
	})
}

// addGroup adds a group whose agents are called in order.
func (p proxy) addGroup(t *testing.T, name, options string, agents ...string) {
	t.Helper()
	p.run(t, fmt.Sprintf("webcall group add %s --strategy linear --wrap-up 0s %s --agent %s", name, options, strings.Join(agents, " --agent ")))
	p.status(t, "the group has agents", func(s api.WebCallStatus) bool {
		return slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return slices.Contains(a.Groups, name) })
	})
}

func (p proxy) idle(t *testing.T) {
	t.Helper()
	p.status(t, "no call is left", func(s api.WebCallStatus) bool {
		return s.Silent == 0 && len(s.Calls) == 0 && !slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return a.Calls > 0 })
	})
}
