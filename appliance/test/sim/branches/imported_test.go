//go:build !race || soak

package branches

import (
	"net/netip"
	"testing"

	"bellwether/appliance/test/sim/imported"
)

//test:long
func TestAnImportLoosensNothingAndResetsNothing(t *testing.T) {
	simulate(t, 3, 0, 0, func(f *firm) {
		b := f.branches[1]
		imported.Run(f.T, imported.System{Admin: b.adminClient(), Net: f.net, Domain: domain, Proxy: netip.AddrPortFrom(b.address(), 5060), Ring: true})
	})
}
