//go:build soak

package webcall

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
)

func TestJsSIPAtARing(t *testing.T) {
	const carolHz = 700
	lan := netns.NewLAN(t, [3]byte{203, 0, 113})
	laptop := netns.NewNAT(t, lan, 201, [3]byte{192, 168, 1}, "fully-random").NewHost(t, 2)
	url := serveJsSIP(t, laptop)
	var chromium *browser
	laptop.Do(t, func() { chromium = startBrowser(t, laptop.Prefix()...) })
	r := sites.Start(t, lan, domain, 0)
	east, west := r.Join(t, "--wss-port", "8089"), r.Join(t, "--ws-port", "8088")
	for _, user := range []string{"alice", "bob", "carol"} {
		east.Subscribe(t, user)
	}
	alice := chromium.register(t, url, fmt.Sprintf("wss://%v:8089", east), "alice")
	carol := chromium.register(t, url, fmt.Sprintf("ws://%v:8088", west), "carol")
	var bob *phone
	lan.NewHost(t, 200).Do(t, func() {
		bob = startPhone(t, "bob", lan.Addr(200), 1000, domain, fmt.Sprintf(`outbound="sip:%v"`, east))
	})

	t.Log("JsSIP calls JsSIP at another PN")
	carol.do(t, fmt.Sprintf(`sendTone(%d), number.value = "alice", call.click()`, carolHz))
	alice.answer(t)
	alice.hears(t, carolHz)
	carol.hears(t, visitorHz)
	alice.renegotiate(t, "hold")
	alice.renegotiate(t, "unhold")
	alice.hears(t, carolHz)
	carol.hears(t, visitorHz)
	alice.do(t, "hangup.click()")
	carol.shows(t, "ended Terminated")

	t.Log("baresip calls JsSIP")
	bob.Send(t, "dial", "sip:alice@"+domain)
	alice.answer(t)
	alice.talks(t, bob)
	alice.do(t, "hangup.click()")
	bob.event(t, "CALL_CLOSED")

	t.Log("JsSIP calls baresip")
	alice.do(t, `number.value = "bob", call.click()`)
	bob.answer(t)
	alice.shows(t, "confirmed")
	alice.talks(t, bob)
	alice.sendsDTMF(t, bob, 1, "RFC2833")
	bob.Send(t, "hangup", "")
	alice.shows(t, "ended Terminated")
}
