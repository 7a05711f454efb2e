package trunking

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
)

// mediaAddresses lists where the media of a trunk may be relayed, as the Internet sees it. It is
// empty for a pinned trunk.
func (a *Admin) mediaAddresses(t *state.Trunk) (all []string) {
	for w := range a.State.Workers() {
		if w.Kind != state.PCSCF || !t.SpreadMedia {
			continue
		}
		n, _ := a.State.Node(w.Node)
		for _, addr := range []netip.Addr{n.Service, n.Service6} {
			if addr.IsValid() {
				all = append(all, cmp.Or(a.State.PublicAddresses()[addr], addr).String())
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// spreadWarnings says what has to be opened for a trunk that is about to be unpinned.
func (a *Admin) spreadWarnings(t *state.Trunk) []string {
	if old, exists := a.State.Trunk(t.Name); !t.SpreadMedia || exists && old.SpreadMedia {
		return nil
	}
	low, high := a.State.MediaPorts()
	return []string{fmt.Sprintf("calls are silent unless the provider and your firewall allow UDP ports %d-%d at %s, and at each node that is added",
		low, high, strings.Join(a.mediaAddresses(t), ", "))}
}
