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
)

// firefoxPreferences give Firefox a microphone with a tone, and turn off its own traffic.
var firefoxPreferences = map[string]any{
	"media.navigator.streams.fake": true, "media.navigator.audio.fake_frequency": visitorHz,
	"media.navigator.permission.disabled": true, "media.autoplay.default": 0,
	"browser.dom.window.dump.enabled": true, "devtools.console.stdout.content": true,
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

// callAndReport follows listen. It calls, and prints what the visitor hears.
const callAndReport = `
setInterval(() => {
	const state = widget()?.dataset.state;
	if (state === "idle") part("[data-action=call]")?.click();
	const path = peers.some((peer) => peer.connectionState === "connected") ? "WebRTC" : "WebSocket";
	dump(state + ": " + heard.hz + " Hz by " + path + ", audio is " + context.state + "\n");
}, 100);
`

// startFirefox opens a page that calls through the widget of base.
func startFirefox(t *testing.T, ns netns.Namespace, base string) *program {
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
				listen+callAndReport, base)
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
	heard := firefox.expect(t, `(?:connected: 1000 Hz by (\w+).*\n){5}`)
	alice.hears(t)
	e2e.Progress("Firefox without incoming UDP: the sound goes by %s", heard[1])
	alice.command(t, "hangup", "")
	firefox.expect(t, "ended: ")
}
