//go:build soak

package chaos

import (
	"os/exec"
	"path/filepath"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/process"
	"bellwether/media/relay/offload"
)

// offloading are the nodes whose kernel forwards. One that is never killed relays in Go alone.
var offloading = []int{0, mortal}

// withOffloadSocket tells a node, and a helper that starts in the same way, where they meet.
func withOffloadSocket(n *localcluster.NodeSpec, dir string) {
	n.Within = append(n.Within, "env", offload.SocketVariable+"="+filepath.Join(dir, n.Name))
}

func (b *bed) startOffload() {
	helper := filepath.Join(e2e.Dir(b), "addresses")
	if out, err := exec.Command("env", "CGO_ENABLED=0", "go", "build", "-o", helper, "bellwether/appliance/cmd/addresses").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	for _, i := range offloading {
		o := process.Options{Name: "offload helper", Prefix: b.Nodes[i].Within}
		o.Start(b, o.Command(helper, "--offload-listen"))
	}
}

// offloaded returns how many streams the kernels forward.
func (b *bed) offloaded() (streams int) {
	for _, i := range offloading {
		status, err := b.Nodes[i].Admin.Status(b.Context())
		b.must(err)
		if status.Offload != nil {
			streams += status.Offload.Streams
		}
	}
	return streams
}
