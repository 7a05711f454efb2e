//go:build !race || soak

package sim

import (
	"testing"

	"bellwether/appliance/test/sim/imported"
)

//test:long
func TestAnImportLoosensNothingAndResetsNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{1, 1, methods[0]}, story)
		c.boot()
		imported.Run(t, imported.System{Admin: c.all[0].admin, Net: c.net, Domain: domain, Proxy: c.all[0].proxy()})
	})
}
