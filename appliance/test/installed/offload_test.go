//go:build deb

package installed

import (
	"testing"
	"time"

	"bellwether/packaging/eventually"
)

// offload checks a node whose setup has permitted it. A container of systemd-nspawn refuses bpf().
func (m *machine) offload(t *testing.T) {
	m.do(t, "stat --format '%U %a' /run/bellwether-offload.sock", "bellwether 600")
	eventually.Holds(t, time.Minute, "status says why the kernel does not forward", func() error {
		out, _ := m.try("bellwether status")
		return has(out, "RTP offload  failed: load the eBPF program: bpf() is not permitted", "node "+m.name+" cannot forward RTP in the kernel")
	})
}
