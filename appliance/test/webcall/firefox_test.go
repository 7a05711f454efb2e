//go:build integration || soak

package webcall

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/firefox"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
)

// listenByRecording is listen for Firefox, which runs no AudioContext without a sound card. It
// keeps only heard.hz, which it finds by the zero crossings of a recording.
const listenByRecording = watchWidget + `
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
async function frequency(stream) {
	const recorder = new MediaRecorder(stream);
	const recorded = new Promise((resolve) => recorder.ondataavailable = resolve);
	recorder.start();
	await pause(400);
	recorder.stop();
	const sound = await new OfflineAudioContext(1, 1, 48000).decodeAudioData(await (await recorded).data.arrayBuffer());
	let periods = 0, high = false;
	for (const sample of sound.getChannelData(0)) {
		if (high ? sample < -0.01 : sample > 0.01) periods += high = !high;
	}
	return Math.round(periods / sound.duration / 100) * 100;
}
(async () => {
	for (;; await pause(100)) heard.hz = await frequency(part("[data-role=remote]")?.srcObject).catch(() => 0);
})();
`

// startFirefox is startBrowser with Firefox, in the caller's network namespace.
func startFirefox(t *testing.T) *browser {
	t.Helper()
	o := process.Options{Name: "Firefox", Dir: e2e.Dir(t), Session: true}
	return &browser{
		firefox: firefox.Start(t, o, firefox.Preferences{"media.navigator.audio.fake_frequency": visitorHz}),
		site:    startSite(t, listenByRecording),
	}
}

// slowClock keeps a busy machine from running into the widget's deadline for WebRTC: without a
// sound card, Firefox cannot fall back to audio over the WebSocket. The widget then also takes
// ten times as long to notice a dead proxy.
const slowClock = `{const now = performance.now.bind(performance), from = now(); performance.now = () => from + (now() - from) / 10; true}`

func (p *tab) slowClock(t *testing.T) {
	t.Helper()
	evaluate[bool](t, p, slowClock)
}

// Firefox's checks reach the proxy by UDP, and only those by TCP get their responses.
func TestFirefoxCallsWhereIncomingUDPIsDropped(t *testing.T) {
	t.Parallel()
	public := netns.NewLAN(t, [3]byte{203, 0, 113})
	laptop := netns.NewNAT(t, public, 101, [3]byte{192, 168, 1}, "").NewHost(t, 2)
	laptop.Run(t, "nft table ip firewall { chain in { type filter hook input priority filter; iifname eth0 meta l4proto udp drop; }; }")
	var alice *phone
	public.NewHost(t, aliceHost).Do(t, func() { alice = startPhone(t, "alice", public.Addr(aliceHost), 1000, "", "") })
	var p proxy
	public.NewHost(t, 1).Do(t, func() { p = startProxy(t, public.Addr(1), "--url", fmt.Sprintf("http://%v:8080/", public.Addr(1))) })
	p.addGroup(t, "sales", "", alice.uri)

	var b *browser
	laptop.Do(t, func() { b = startFirefox(t) })
	visitor := b.open(t, p.URL, "data-group=sales")
	visitor.slowClock(t)
	visitor.press(t, "call")
	alice.answer(t)
	talk(t, visitor, alice)
	alice.Send(t, "hangup", "")
	visitor.state(t, "ended")
}
