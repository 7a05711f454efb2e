//go:build integration || soak

package webcall

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// observe is added to the page of docs/guides/websocket.md. It keeps the SIP messages in wire and the
// page's states in states; loudest returns the frequency that the page plays.
const observe = `<script>
const wire = [], states = [];
new MutationObserver((all) => states.push(...all.map((m) => m.addedNodes[0].data.trim()))).observe(state, {childList: true});
window.WebSocket = class extends WebSocket {
	constructor(...args) { super(...args); this.addEventListener("message", (e) => e.data.trim() && wire.push(e.data)); }
	send(data) { data.trim() && wire.push(data); super.send(data); }
};
options.mediaConstraints.audio = {echoCancellation: false, noiseSuppression: false, autoGainControl: false};
const context = new AudioContext({sampleRate: 8000});
let stream, analyser;
function loudest() {
	if (!speaker.srcObject) return 0;
	if (stream !== speaker.srcObject) {
		analyser = new AnalyserNode(context, {fftSize: 256, smoothingTimeConstant: 0});
		context.createMediaStreamSource(stream = speaker.srcObject).connect(analyser);
	}
	const levels = new Float32Array(128);
	analyser.getFloatFrequencyData(levels);
	const peak = Math.max(...levels);
	return peak > -45 ? levels.indexOf(peak) * 8000 / 256 : 0;
}
function sendTone(frequency) {
	const oscillator = new OscillatorNode(context, {frequency});
	options.mediaStream = oscillator.connect(new GainNode(context, {gain: 0.4})).connect(context.createMediaStreamDestination()).stream;
	oscillator.start();
}
</script>`

// serveJsSIP serves the page of docs/guides/websocket.md, and returns its URL.
func serveJsSIP(t *testing.T, ns netns.Namespace) (url string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "../../../packaging/widget.sh", "jssip")
	cmd.Stderr = os.Stderr
	library, err := cmd.Output()
	must(t, err)
	doc, err := os.ReadFile("../../../docs/guides/websocket.md")
	must(t, err)
	_, page, _ := strings.Cut(string(doc), "```html\n")
	page, _, _ = strings.Cut(page, "```")
	files := map[string][]byte{"/": []byte(page + observe), "/jssip.js": library}
	ns.Do(t, func() {
		site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(files[r.URL.Path]) }))
		t.Cleanup(site.Close)
		url = site.URL
	})
	return url
}

// jssip is a tab with that page.
type jssip struct {
	tab  *tab
	user string
}

func (b *browser) register(t *testing.T, url, server, user string) jssip {
	t.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	t.Cleanup(cancel)
	must(t, chromedp.Do(ctx, chromedp.Navigate(url)))
	p := jssip{&tab{ctx: ctx, close: cancel}, user}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the last messages of %s:\n%s", user, evaluate[string](t, p.tab, `wire.slice(-10).join("\n")`))
		}
	})
	p.do(t, fmt.Sprintf(`server.value = %q, user.value = "sip:%s@%s", password.value = %q, register.click()`, server, user, domain, e2e.Password))
	p.shows(t, "registered")
	return p
}

func (p jssip) do(t *testing.T, expression string) {
	t.Helper()
	evaluate[bool](t, p.tab, expression+", true")
}

func (p jssip) until(t *testing.T, condition string) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, p.user+" has "+condition, func() error {
		if evaluate[bool](t, p.tab, "!!("+condition+")") {
			return nil
		}
		return fmt.Errorf("the page has %s", evaluate[string](t, p.tab, "JSON.stringify([states, session?.connection?.connectionState, loudest()])"))
	})
}

// shows waits for a state after the one that was awaited last.
func (p jssip) shows(t *testing.T, state string) {
	t.Helper()
	p.until(t, fmt.Sprintf("states.splice(0, states.indexOf(%q) + 1).length", state))
}

func (p jssip) answer(t *testing.T) {
	t.Helper()
	p.shows(t, "progress")
	p.do(t, "answer.click()")
	p.shows(t, "confirmed")
}

// hears waits for 20 further packets, and then for a tone.
func (p jssip) hears(t *testing.T, hz float64) {
	t.Helper()
	const packets = `session.connection.getStats().then((all) => [...all.values()].reduce((n, s) => n + (s.type === "inbound-rtp" ? s.packetsReceived : 0), 0))`
	before := evaluate[int](t, p.tab, packets)
	eventually.Holds(t, soak.HangTimeout, p.user+" receives audio", func() error {
		n := evaluate[int](t, p.tab, packets)
		if before = min(before, n); n < before+20 {
			return fmt.Errorf("%d packets came; the connection is %s", n-before, evaluate[string](t, p.tab, "session.connection.connectionState"))
		}
		return nil
	})
	p.until(t, fmt.Sprintf("Math.abs(loudest() - %v) < 40", hz))
}

func (p jssip) talks(t *testing.T, other *phone) {
	t.Helper()
	p.hears(t, other.hz)
	other.hears(t)
}

func (p jssip) sendsDTMF(t *testing.T, to *phone, key int, transport string) {
	t.Helper()
	p.do(t, fmt.Sprintf(`session.sendDTMF("%d", {transportType: %q})`, key, transport))
	to.Expect(t, fmt.Sprintf(`"type":"CALL_DTMF_START"[^}]*"param":"%d"|received.*DTMF: '%[1]d'`, key))
}

// renegotiate calls hold or unhold, and waits for the 200.
func (p jssip) renegotiate(t *testing.T, method string) {
	t.Helper()
	p.until(t, fmt.Sprintf(`session.%s({}, () => states.push(%[1]q))`, method))
	p.shows(t, method)
}

// startWebSocketCluster starts three nodes with the service addresses 21 to 23; n3 has no workers.
func startWebSocketCluster(t *testing.T, lan netns.LAN, users ...string) cluster {
	t.Helper()
	spec := newSpec(t)
	for i, workers := range [][]string{{"p1", "i1", "s1"}, {"p2", "i2", "s2"}, nil} {
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i+1), Address: lan.Addr(i + 1), Service: lan.Addr(i + 21), Workers: workers, Within: lan.NewHost(t, i+1).Prefix(),
			Setup: []string{"tls: {certificate: built-in}", "websocket: {ws_port: 8088, wss_port: 8089}"},
		})
	}
	nodes := e2e.Start(t, spec)
	c := cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}
	for _, user := range users {
		s := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: "sip:" + user + "@" + domain}}}
		provisioning.Algorithms{}.SetPassword(&s, e2e.Password)
		_, err := c.admin.ImportSubscribers(t.Context(), []api.NewSubscriber{s})
		must(t, err)
	}
	return c
}

// RFC 7118: JsSIP in Chromium, behind a NAT, registers over ws and wss, and has calls with JsSIP
// and baresip, with hold and DTMF; a call survives the loss of the page's node.
func TestJsSIP(t *testing.T) {
	t.Parallel()
	const carolHz = 700
	lan := netns.NewLAN(t, [3]byte{203, 0, 113})
	laptop := netns.NewNAT(t, lan, 101, [3]byte{192, 168, 1}, "fully-random").NewHost(t, 2)
	url := serveJsSIP(t, laptop)
	var chromium *browser
	laptop.Do(t, func() { chromium = startBrowser(t, laptop.Prefix()...) })
	c := startWebSocketCluster(t, lan, "alice", "bob", "carol")
	alice := chromium.register(t, url, fmt.Sprintf("wss://%v:8089", lan.Addr(21)), "alice")
	var bob *phone
	lan.NewHost(t, 11).Do(t, func() {
		bob = startPhone(t, "bob", lan.Addr(11), 1000, domain, fmt.Sprintf(`outbound="sip:%v"`, lan.Addr(22)))
	})
	carol := chromium.register(t, url, fmt.Sprintf("ws://%v:8088/ws", lan.Addr(23)), "carol")
	if out := c.run(t, "user show sip:alice@"+domain); !strings.Contains(out, "wss 203.0.113.21:8089") {
		t.Errorf("user show lacks the flow:\n%s", out)
	}

	t.Log("JsSIP calls JsSIP")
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
	wire := evaluate[string](t, alice.tab, `wire.join("")`)
	for _, want := range []string{"Require: outbound", "Flow-Timer: ", "Via: SIP/2.0/WSS 203.0.113.21:8089;", "@203.0.113.21:8089;transport=ws;lr>"} {
		if !strings.Contains(wire, want) {
			t.Errorf("no message of alice has %q", want)
		}
	}
	callID := evaluate[string](t, alice.tab, `wire.findLast((m) => m.startsWith("BYE")).match(/Call-ID: (\S+)/)[1]`)
	if out := c.run(t, "call trace --json "+callID); !strings.Contains(out, `"wss"`) || !strings.Contains(out, `"ws"`) {
		t.Errorf("the trace lacks a transport:\n%s", out)
	}

	t.Log("a page that is reloaded hangs up")
	carol.do(t, "call.click()")
	alice.answer(t)
	must(t, chromedp.Do(carol.tab.ctx, chromedp.Navigate(url)))
	alice.shows(t, "ended Terminated")

	t.Log("baresip calls JsSIP, and holds")
	bob.Send(t, "dial", "sip:alice@"+domain)
	alice.answer(t)
	alice.talks(t, bob)
	bob.Send(t, "hold", "")
	alice.until(t, "session.isOnHold().remote && session.isReadyToReOffer() && session.isEstablished() && wire.at(-1).startsWith('ACK')")
	bob.Send(t, "resume", "")
	alice.until(t, "!session.isOnHold().remote")
	alice.hears(t, bob.hz)
	alice.sendsDTMF(t, bob, 1, "RFC2833") // after a hold baresip records no more
	alice.do(t, "hangup.click()")
	bob.event(t, "CALL_CLOSED")

	t.Log("JsSIP calls baresip")
	alice.do(t, `number.value = "bob", call.click()`)
	bob.answer(t)
	alice.talks(t, bob)

	t.Log("the page's node is unplugged")
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	defer cancel()
	must(t, crowd.WaitWhole(ctx, c.admin))
	lan.Unplug(t, 1)
	alice.shows(t, "disconnected")
	alice.shows(t, "registered")
	alice.talks(t, bob)
	alice.renegotiate(t, "hold")
	alice.renegotiate(t, "unhold")
	alice.hears(t, bob.hz)
	alice.sendsDTMF(t, bob, 2, "RFC2833")
	alice.sendsDTMF(t, bob, 3, "INFO")
	bob.Send(t, "hangup", "")
	alice.shows(t, "ended Terminated")
}
