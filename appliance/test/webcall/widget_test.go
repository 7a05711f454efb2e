//go:build integration || soak

package webcall

import (
	"cmp"
	"context"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/media/webcall/protocol"
)

// audit takes the widget through its states in one language.
type audit struct {
	proxy
	browser *browser
	agent   *phone
	mute    *phone // sends no audio
	axe     string // the script of axe-core
	lang    string
}

// TestTheWidgetIsAccessible has axe-core check every state of the widget. With
// $SCREENSHOTS it also takes pictures, and goes through the states in each language of $LANGUAGES.
func TestTheWidgetIsAccessible(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	a := audit{axe: axeScript(t), browser: startBrowser(t), proxy: startProxy(t, host(1)), agent: startPhone(t, "alice", host(11), 1000, "", "")}
	a.addGroup(t, "sales", "--ring 2m", a.agent.uri)
	builtIn, err := echo.Listen("echo", host(12))
	must(t, err)
	t.Cleanup(func() { must(t, builtIn.Close()) })
	a.addGroup(t, "echo", "", builtIn.URI())
	a.addGroup(t, "closed", closedToday(), builtIn.URI())
	a.mute = startPhone(t, "bob", host(13), 1000, "", "", "audio_source aubridge,nothing")
	a.addGroup(t, "mute", "--ring 2m", a.mute.uri)
	for a.lang = range strings.FieldsSeq(cmp.Or(os.Getenv("LANGUAGES"), "en")) {
		t.Run("a call in "+a.lang, a.call)
		t.Run("a chat in "+a.lang, a.chat)
		t.Run("a video call in "+a.lang, a.video)
		t.Run("a call without audio in "+a.lang, a.silence)
		t.Run("the forms in "+a.lang, a.forms)
		t.Run("calls that fail in "+a.lang, a.failures)
	}
	a.lang = "en"
	t.Run("the node's own page", a.ownPage)
	t.Run("a call is made, muted and ended by keyboard", a.keyboard)
}

func axeScript(t *testing.T) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "../../../packaging/widget.sh", "axe")
	cmd.Stderr = os.Stderr
	path, err := cmd.Output()
	must(t, err)
	script, err := os.ReadFile(strings.TrimSpace(string(path)))
	must(t, err)
	return string(script)
}

// watchTones keeps in toned whether the widget has sent a sound of its own to the speakers,
// and in playing the sources that have not ended.
const watchTones = `
window.playing = new Set();
const connect = AudioNode.prototype.connect;
AudioNode.prototype.connect = function (to) {
	if (to instanceof AudioDestinationNode) {
		playing.add(this);
		this.onended = () => playing.delete(this);
		const tap = connect.call(this, new AnalyserNode(this.context, {fftSize: 8192})), samples = new Float32Array(8192);
		setInterval(() => (tap.getFloatTimeDomainData(samples), window.toned ||= samples.some((s) => s > 0.02)), 100);
	}
	return connect.call(this, to);
};
`

// skip puts the widget's clock forward.
func (p *tab) skip(t *testing.T, ms int) {
	t.Helper()
	evaluate[bool](t, p, fmt.Sprintf(`{const now = performance.now.bind(performance); performance.now = () => now() + %d; true}`, ms))
}

// open loads a page that by itself has no violations, and is served with a
// Permissions-Policy.
func (a audit) open(t *testing.T, group, policy string, attributes ...string) *tab {
	t.Helper()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Permissions-Policy", policy)
		_, _ = fmt.Fprintf(w, `<!doctype html><html lang="%s"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><title>Shop</title><body style="background: Canvas"><main><h1>Shop</h1></main><script>%s</script>
<script src="%swidget.js" data-group="%s" data-video data-chat data-processing="off" %s async></script>`,
			a.lang, listen+watchPage+watchTones, html.EscapeString(a.URL), group, strings.Join(attributes, " "))
	}))
	t.Cleanup(site.Close)
	return (&browser{ctx: a.browser.ctx, site: site}).open(t, a.URL)
}

// devTools sends a command of the Chrome DevTools Protocol.
func (p *tab) devTools(t *testing.T, method string, params map[string]any) {
	t.Helper()
	must(t, chromedp.Do(p.ctx, chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		return target.Call(ctx, method, params, nil)
	})))
}

func (p *tab) offline(t *testing.T, offline bool) {
	t.Helper()
	p.devTools(t, "Network.emulateNetworkConditions", map[string]any{"offline": offline, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1})
}

const violations = `axe.run().then((results) => results.violations.flatMap((v) => v.nodes.map((n) => [v.id, n.html, n.failureSummary].join("\n"))))`

// check runs axe-core on the page as it is, in light and in dark.
func (a audit) check(t *testing.T, p *tab, state string) {
	t.Helper()
	if !evaluate[bool](t, p, `"axe" in window`) {
		evaluate[bool](t, p, a.axe+"\n;true")
	}
	p.has(t, "faults.join()", "")
	for _, scheme := range []string{"light", "dark"} {
		p.devTools(t, "Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}})
		found, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]string](violations, chromedp.EvalAwaitPromise))
		must(t, err)
		for _, violation := range found {
			t.Errorf("%s, %s: %s", state, scheme, violation)
		}
		if os.Getenv("SCREENSHOTS") != "" {
			must(t, chromedp.Do(p.ctx, chromedp.EmulateViewport(360, 640)))
			p.screenshot(t, strings.Join([]string{state, a.lang, scheme, "phone"}, "-"))
			must(t, chromedp.Do(p.ctx, chromedp.EmulateViewport(1280, 720)))
			p.screenshot(t, strings.Join([]string{state, a.lang, scheme, "desktop"}, "-"))
		}
	}
}

func (a audit) call(t *testing.T) {
	before := connect(t, a.URL) // keeps the agent busy
	before.send(t, protocol.Message{Type: protocol.WebCall, Group: "sales", Chat: true})
	a.agent.event(t, "CALL_INCOMING")
	a.agent.Send(t, "accept", "")
	before.confirm(t)
	visitor := a.open(t, "sales", "")
	a.check(t, visitor, "idle")
	visitor.press(t, "call")
	visitor.state(t, "queued")
	visitor.sees(t, "[data-action=give-up]")
	a.check(t, visitor, "queued")
	visitor.until(t, "the queue has a tone", "window.toned")
	before.hangUp(t)
	visitor.state(t, "ringing")
	a.check(t, visitor, "ringing")
	a.agent.answer(t)
	visitor.state(t, "connected")
	a.check(t, visitor, "connected")

	visitor.press(t, "keypad")
	visitor.click(t, `[data-digit="7"]`)
	a.check(t, visitor, "keypad")
	visitor.press(t, "devices")
	visitor.until(t, "the devices are listed", `part("select")`)
	a.check(t, visitor, "devices")
	visitor.press(t, "devices")

	connected := evaluate[string](t, visitor, `part("[data-role=status]").textContent`)
	evaluate[bool](t, visitor, "window.toned = false")
	a.agent.Send(t, "hold", "")
	visitor.until(t, "the call is on hold", fmt.Sprintf(`part("[data-role=status]").textContent !== %q`, connected))
	a.check(t, visitor, "hold")
	visitor.until(t, "the silent hold has a tone", "toned")

	visitor.offline(t, true)
	visitor.state(t, "reconnecting")
	a.check(t, visitor, "reconnecting")
	visitor.offline(t, false)
	visitor.state(t, "connected")
	a.agent.Send(t, "hangup", "")
	a.agent.event(t, "CALL_CLOSED")
	visitor.state(t, "ended")
	a.check(t, visitor, "ended")
}

func (a audit) chat(t *testing.T) {
	visitor := a.open(t, "echo", "")
	a.check(t, visitor, "available")
	visitor.press(t, "call")
	visitor.until(t, "the greeting is unread", `part("[data-role=unread]").dataset.count !== "0"`)
	visitor.press(t, "mute")
	a.check(t, visitor, "muted-unread")
	visitor.press(t, "minimize")
	a.check(t, visitor, "minimized")
	visitor.press(t, "minimize")
	visitor.press(t, "chat")
	visitor.say(t, "Is the blue one in stock? https://shop.test/kettle")
	visitor.until(t, "the line has come back", `part("[data-from=agent] a[href$=kettle]")`)
	a.check(t, visitor, "chat")
	visitor.press(t, "hangup")
	visitor.state(t, "ended")
	a.check(t, visitor, "ended-chat")
}

func (a audit) video(t *testing.T) {
	visitor := a.open(t, "sales", "")
	visitor.press(t, "video-call")
	a.agent.answer(t)
	visitor.until(t, "the agent's frames are shown", `part("[data-role=remote-video]").getVideoPlaybackQuality().totalVideoFrames > 0`)
	a.check(t, visitor, "video")
	visitor.press(t, "keypad")
	a.check(t, visitor, "video-keypad")
	must(t, chromedp.Do(visitor.ctx, chromedp.EmulateViewport(320, 480))) // the width of WCAG 1.4.10
	visitor.screenshot(t, "video-keypad-"+a.lang+"-narrow")
	if cramped := evaluate[string](t, visitor, `[...part(".controls").children].filter((b) => b.scrollWidth > b.clientWidth).map((b) => b.title).join()`); cramped != "" {
		t.Errorf("on a narrow screen these controls overflow: %s", cramped)
	}
	if !evaluate[bool](t, visitor, `part("[data-action=hangup]").getBoundingClientRect().bottom <= part("section").getBoundingClientRect().bottom`) {
		t.Error("on a short screen the button that hangs up is out of sight")
	}
	visitor.press(t, "hangup")
	a.agent.event(t, "CALL_CLOSED")
}

func (a audit) failures(t *testing.T) {
	visitor := a.open(t, "nobody", "")
	visitor.press(t, "call")
	visitor.state(t, "error")
	a.check(t, visitor, "error")

	visitor = a.open(t, "sales", "microphone=()")
	visitor.press(t, "call")
	visitor.sees(t, "[data-action=leave]")
	visitor.has(t, `[/Permissions-Policy/.test(warnings), prompts]`, "true,0")
	if a.lang == "en" {
		visitor.shows(t, "This page does not allow the microphone.")
	}
	a.check(t, visitor, "microphone-policy")
}

func (a audit) silence(t *testing.T) {
	visitor := a.open(t, "mute", "")
	visitor.press(t, "call")
	a.mute.answer(t)
	visitor.state(t, "connected")
	visitor.skip(t, 5000)
	visitor.until(t, "there is a notice", `part("[data-role=notice]").textContent`)
	a.check(t, visitor, "no-audio")
	visitor.press(t, "hangup")
	a.mute.event(t, "CALL_CLOSED")
}

// forms has colours on which white text, or which on a dark card, could not be read.
func (a audit) forms(t *testing.T) {
	visitor := a.open(t, "sales", "", `data-color="#fc0" data-corner="top-left" data-form='`+orderForm+`'`)
	visitor.press(t, "start-chat")
	visitor.fill(t, "name", "Zoë Lang")
	visitor.press(t, "submit")
	a.check(t, visitor, "form")
	visitor.click(t, "[name=Consent]")
	visitor.press(t, "submit")
	visitor.say(t, "Is the blue kettle in stock?")
	visitor.state(t, "ringing")
	visitor.skip(t, 10_000)
	visitor.sees(t, "[data-action=give-up]")
	a.check(t, visitor, "chat-waiting")
	visitor.press(t, "give-up")
	a.agent.event(t, "CALL_CLOSED")
	a.check(t, visitor, "message")

	visitor = a.open(t, "closed", "", `data-color="oklch(30% 0.15 265)"`)
	visitor.until(t, "the group is closed", `widget().dataset.availability === "closed"`)
	a.check(t, visitor, "closed")
	visitor.press(t, "call")
	visitor.fill(t, "text", "Please call me back.")
	visitor.press(t, "leave")
	visitor.sees(t, "[name=number][aria-invalid=true]")
	a.check(t, visitor, "message-no-contact")
	visitor.fill(t, "email", "zoe@shop.test")
	visitor.offline(t, true)
	visitor.press(t, "leave")
	a.check(t, visitor, "message-sending")
	visitor.sees(t, "[data-role=failure]")
	visitor.offline(t, false)
	a.check(t, visitor, "message-failed")
	visitor.has(t, `part("[name=text]").value`, "Please call me back.")
	visitor.press(t, "leave")
	visitor.sees(t, "[data-role=sent]")
	a.check(t, visitor, "message-sent")
}

func (a audit) ownPage(t *testing.T) {
	ctx, cancel := chromedp.NewContext(a.browser.ctx)
	defer cancel()
	must(t, chromedp.Do(ctx, chromedp.Navigate(a.URL+"?group=sales")))
	visitor := &tab{ctx: ctx, close: cancel}
	evaluate[bool](t, visitor, listen+watchPage+"true")
	visitor.state(t, "idle")
	a.check(t, visitor, "page")
	visitor.press(t, "call")
	a.agent.answer(t)
	visitor.state(t, "connected")
	a.check(t, visitor, "page-connected")
	visitor.press(t, "hangup")
	a.agent.event(t, "CALL_CLOSED")
}

// keys presses keys, and checks which control has the focus then.
func (p *tab) keys(t *testing.T, keys, action string) {
	t.Helper()
	must(t, chromedp.Do(p.ctx, chromedp.KeyEvent(keys)))
	p.until(t, "the focus is on "+action, fmt.Sprintf(`part(":focus-visible")?.dataset.action === %q`, action))
}

func (a audit) keyboard(t *testing.T) {
	visitor := a.open(t, "sales", "")
	visitor.keys(t, kb.Tab, "call")
	visitor.keys(t, kb.Enter, "mute")
	a.agent.answer(t)
	talk(t, visitor, a.agent)
	visitor.keys(t, " ", "mute")
	records(t, "the agent hears silence", a.agent.recorded, func(pcm []int16) error {
		if peak := slices.Max(pcm); peak > 16 {
			return fmt.Errorf("the peak is %d", peak)
		}
		return nil
	})
	visitor.keys(t, " ", "mute")
	a.agent.hears(t)
	for _, action := range []string{"keypad", "chat", "devices", "hangup"} {
		visitor.keys(t, kb.Tab, action)
	}
	visitor.keys(t, kb.Enter, "close")
	a.agent.event(t, "CALL_CLOSED")
	visitor.keys(t, kb.Escape, "call")
	visitor.state(t, "idle")
}
