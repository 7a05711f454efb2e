//go:build integration || soak

package webcall

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
)

// firefoxPreferences give Firefox a microphone with a tone, and turn off its own traffic.
var firefoxPreferences = map[string]any{
	"media.navigator.streams.fake": true, "media.navigator.audio.fake_frequency": visitorHz,
	"media.navigator.permission.disabled": true, "media.autoplay.default": 0,
	"browser.dom.window.dump.enabled": true, "devtools.console.stdout.chrome": false,
	"dom.ipc.processPrelaunch.enabled": false, "browser.newtabpage.enabled": false, "browser.aboutwelcome.enabled": false,

	"media.peerconnection.default_iceservers": "[]", "network.proxy.type": 0, "network.dns.disabled": true, "network.trr.mode": 5,
	"network.captive-portal-service.enabled": false, "network.connectivity-service.enabled": false,
	"toolkit.telemetry.enabled": false, "toolkit.telemetry.unified": false,
	"datareporting.policy.dataSubmissionEnabled": false, "datareporting.healthreport.uploadEnabled": false, "datareporting.usage.uploadEnabled": false,
	"app.update.auto": false, "app.update.disabledForTesting": true, "app.normandy.enabled": false,
	"extensions.update.enabled": false, "extensions.systemAddon.update.enabled": false, "media.gmp-manager.updateEnabled": false,
	"browser.safebrowsing.malware.enabled": false, "browser.safebrowsing.phishing.enabled": false,
	"browser.region.network.url": "", "dom.push.connection.enabled": false,
}

// callAndReport calls, and prints the frequency that the widget plays, by its zero crossings. It
// records the sound, because Firefox runs no AudioContext without a sound card. For that reason
// the sound cannot come over the WebSocket either, so a slow clock keeps a busy machine from
// running into the widget's deadline for WebRTC.
const callAndReport = `
const now = performance.now.bind(performance);
performance.now = () => now() / 10;
window.RTCPeerConnection = class extends RTCPeerConnection {
	constructor(configuration) {
		super(configuration);
		const began = now();
		this.addEventListener("connectionstatechange", () => dump("WebRTC is " + this.connectionState + " after " + Math.round(now() - began) + " ms\n"));
	}
};
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
async function frequency(stream) {
	const recorder = new MediaRecorder(stream);
	const recorded = new Promise((resolve) => recorder.ondataavailable = resolve);
	recorder.start();
	await pause(500);
	recorder.stop();
	const sound = await new OfflineAudioContext(1, 1, 48000).decodeAudioData(await (await recorded).data.arrayBuffer());
	let periods = 0, high = false;
	for (const sample of sound.getChannelData(0)) {
		if (high ? sample < -0.01 : sample > 0.01) periods += high = !high;
	}
	return Math.round(periods / sound.duration / 100) * 100;
}
(async () => {
	for (;; await pause(100)) {
		const widget = document.querySelector("bellwether-call"), state = widget?.dataset.state;
		const part = (selector) => widget.shadowRoot.querySelector(selector);
		if (state === "idle") part("[data-action=call]").click();
		const hz = state === "connected" ? await frequency(part("[data-role=remote]").srcObject).catch(String) : 0;
		dump(state + ": " + hz + " Hz\n");
	}
})();
`

// startFirefox opens a page that calls through the widget of base.
func startFirefox(t *testing.T, ns netns.Namespace, base string) *process.Process {
	t.Helper()
	dir := e2e.Dir(t)
	var preferences []byte
	for name, value := range firefoxPreferences {
		preferences = fmt.Appendf(preferences, "user_pref(%q, %#v);\n", name, value)
	}
	must(t, os.WriteFile(filepath.Join(dir, "user.js"), preferences, 0o600))
	var site *httptest.Server
	ns.Do(t, func() {
		site = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `<!doctype html><h1>Shop</h1><script>%s</script><script src="%swidget.js" data-group="sales" data-processing="off"></script>`,
				callAndReport, base)
		}))
	})
	t.Cleanup(site.Close)
	cmd := ns.Command("firefox-esr", "--headless", "--no-remote", "--profile", dir, site.URL)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "MOZ_CRASHREPORTER_DISABLE=1"}
	return run(t, "Firefox", cmd)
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

	firefox := startFirefox(t, laptop, p.URL)
	alice.answer(t)
	e2e.Progress("Firefox without incoming UDP: %s", firefox.Expect(t, "WebRTC is connected.*")[0])
	firefox.Expect(t, "connected: 1000 Hz")
	alice.hears(t)
	alice.Send(t, "hangup", "")
	firefox.Expect(t, "ended: ")
}
