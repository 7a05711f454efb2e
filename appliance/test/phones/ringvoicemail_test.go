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

//test:soak
func TestARecordingOutlastsTheCrashOfItsPN(t *testing.T) {
	public := netns.NewLAN(t, [3]byte{10, 92, 0})
	nat := netns.NewNAT(t, public, 201, [3]byte{192, 168, 1}, "")
	pn := sites.Start(t, public, domain, 1).Sites[0]
	pn.Subscribe(t, "1001")
	pn.Subscribe(t, "1002")
	s := mediaSystem{flags: []string{"--dir", pn.Dir}}
	must(t, s.command(t, new(any), "", "voicemail", "set", "1002", "--greeting", writeFile(t, t.TempDir(), "greeting.wav", toneFile(greetingHz, 4000))))
	speaker := startSpeaker(t, nat.NewHost(t, 20), account{"1001", e2e.Password, pn.Public.String(), "udp"}, "")
	s.recordAcross(t, speaker, "1002", 0, func() {
		sites.Kill(pn)
		must(t, pn.Run())
	})
}
