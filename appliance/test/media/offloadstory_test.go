//go:build soak || (integration && interop)

package media

import (
	"regexp"
	"slices"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
)

func TestTonesThroughTheKernel(t *testing.T) {
	s := newSite(t)
	alice, bob := s.behindNAT(t, 0, ""), s.behindNAT(t, 1, "")
	call(t, alice, bob)
	node := s.relayOf(t, alice)
	talkWith := func(state string) {
		t.Helper()
		s.awaitOffload(t, node, state, state == api.OffloadOn)
		talk(t, alice, bob)
	}
	talkWith(api.OffloadOff)
	helpers := s.permitOffload(t)
	talkWith(api.OffloadOn)
	if !regexp.MustCompile(`\nbellwether_media_offloaded_packets_total [1-9]`).Match(s.metrics(t, node)) {
		t.Error("the metrics count no packet of the kernel")
	}

	s.set(t, api.OffloadSetting, api.OffloadOff)
	talkWith(api.OffloadOff)
	s.set(t, api.OffloadSetting, api.OffloadOn)
	talkWith(api.OffloadOn)
	helpers[node].Kill()
	talkWith(api.OffloadFailed)
	s.startHelper(t, node)
	talkWith(api.OffloadOn)

	s.unplug(t, node)
	status, err := s.nodes[(node+1)%3].Admin.Status(t.Context())
	must(t, err)
	holder := status.Nodes[node].Holder
	node = slices.IndexFunc(s.nodes, func(n *localcluster.Node) bool { return n.Name == holder })
	talkWith(api.OffloadOn)
	hangUp(t, alice, bob)
	s.awaitOffload(t, node, api.OffloadOn, false)
}
