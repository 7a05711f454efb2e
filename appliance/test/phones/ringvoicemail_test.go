//go:build integration || soak

package phones

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
)

// TestVoicemailAtARing has its phones behind NATs at two PNs, and the mailbox at the two others.
func TestVoicemailAtARing(t *testing.T) {
	public := netns.NewLAN(t, [3]byte{10, 91, 0})
	nats := []netns.NAT{netns.NewNAT(t, public, 201, [3]byte{192, 168, 1}, "fully-random"), netns.NewNAT(t, public, 202, [3]byte{192, 168, 1}, "")}
	r := sites.Start(t, public, domain, 4)
	number, phones := 1000, 0
	mediaSystem{
		flags: []string{"--dir", r.Sites[0].Dir},
		subscribe: func(t *testing.T, transport string) (account, netns.Namespace) {
			for number++; !slices.Contains(r.Sites[2:], r.Owner(t, fmt.Sprint(number))); {
				number++
			}
			server, nat := r.Sites[phones], nats[phones]
			phones++
			server.Subscribe(t, fmt.Sprint(number))
			return account{fmt.Sprint(number), e2e.Password, server.Public.String(), transport}, nat.NewHost(t, 20)
		},
		fail: func(*testing.T, string) { sites.Kill(r.Sites[2:]...) },
	}.voicemailAndAttendant(t)
}
