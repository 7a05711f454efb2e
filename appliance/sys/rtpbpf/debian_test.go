//go:build integration && interop

package rtpbpf

import (
	"testing"

	"bellwether/appliance/test/e2e/handset"
)

func TestMain(m *testing.M) { handset.GuestMain(m) }

// Debian 12's kernel has an older verifier, and no tcx.
func TestDebianKernel(t *testing.T) {
	handset.RunOtherTests(t, "veth tun sch_ingress cls_bpf cls_u32 udp_diag xfrm_user", "ip", "tc", "nsenter")
}
