//go:build soak

package phones

import (
	"testing"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
)

func TestAudioThroughAHubThatOnlyConnectsOutwards(t *testing.T) {
	r := sites.Start(t, netns.NewLAN(t, [3]byte{10, 90, 0}), domain, 2)
	east, west, start := r.Sites[0], r.Sites[1], new(office).speakersAt(t, r)
	r.JoinOutwards(t, "--forward").RandomisePorts(t)
	eastDesk, westDesk := start(east.NewHost(t, 20)), start(west.NewHost(t, 20))
	sites.Separate(t, east, west)
	sites.AwaitForwarded(t, west, east)
	talkStep(t, "westwards", eastDesk, westDesk)
	talkStep(t, "eastwards", westDesk, eastDesk)
}

func TestAudioOfAPhoneOnThePNsMachine(t *testing.T) {
	r := sites.Start(t, netns.NewLAN(t, [3]byte{10, 90, 0}), domain, 2)
	start := new(office).speakersAt(t, r)
	local, remote := start(r.Sites[0].Machine()), start(r.Sites[1].NewHost(t, 20))
	talkStep(t, "as the caller", local, remote)
	talkStep(t, "as the callee", remote, local)
}
