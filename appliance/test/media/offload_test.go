//go:build integration || soak

package media

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/api"
	"bellwether/media/relay/offload"
	"bellwether/packaging/eventually"
)

var withOffload = flag.Bool("offload", false, "BenchmarkGapInSound has the kernel forward")

// within is the prefix of a node's command, and of its helper's.
func (s *site) within(node int) []string {
	return append(s.namespaces[node].Prefix(), "env", fmt.Sprintf("%s=%s/%d", offload.SocketVariable, s.dir, node))
}

// permitOffload starts a helper for each node.
func (s *site) permitOffload(t testing.TB) (helpers []*process.Process) {
	if out, err := exec.Command("env", "CGO_ENABLED=0", "go", "build", "-o", s.dir, "bellwether/appliance/cmd/addresses").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for node := range s.nodes {
		helpers = append(helpers, s.startHelper(t, node))
	}
	return helpers
}

// startHelper gives it the capabilities of its unit.
func (s *site) startHelper(t testing.TB, node int) *process.Process {
	o := process.Options{Name: "offload helper", Prefix: s.within(node)}
	return o.Start(t, o.Command("setpriv", "--bounding-set=-all,+bpf,+net_admin", filepath.Join(s.dir, "addresses"), "--offload-listen"))
}

// awaitOffload waits for a node's state, and for whether its kernel has streams.
func (s *site) awaitOffload(t testing.TB, node int, state string, streams bool) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		status, err := s.nodes[node].Admin.Status(t.Context())
		if o := status.Offload; err == nil && (o == nil || o.State != state || o.Streams > 0 != streams) {
			return fmt.Errorf("the offload of %s is %+v", status.Node, o)
		}
		return err
	})
}

func (s *site) awaitKernel(t testing.TB, node int) {
	t.Helper()
	s.awaitOffload(t, node, api.OffloadOn, true)
}
