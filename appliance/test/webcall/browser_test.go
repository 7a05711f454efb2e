//go:build integration || soak

package webcall

import (
	"context"
	"encoding/binary"
	"fmt"
	"html"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/firefox"
	"bellwether/media/codec/tone"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const visitorHz = 440

// browser is a Chromium or a Firefox whose microphone plays visitorHz, and a site for it to visit.
type browser struct {
	ctx     context.Context // of Chromium
	firefox *firefox.Browser
	site    *httptest.Server
}

// watchWidget is part of the site's page. It keeps in peers the widget's connections, and in
// prompts how often it has asked for a device.
const watchWidget = `
window.widget = () => document.querySelector("bellwether-call");
window.part = (selector) => widget()?.shadowRoot.querySelector(selector);
window.heard = {hz: 0, first: 0, last: 0, gap: 0};
window.prompts = 0;
window.peers = [];
window.RTCPeerConnection = class extends RTCPeerConnection {
	constructor(configuration) { super(configuration); peers.push(this); }
};
const getUserMedia = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
navigator.mediaDevices.getUserMedia = (c) => (prompts++, getUserMedia(c));
`

// listen also keeps in heard the loudest frequency that the widget plays, the time of day
// of the first sound, and the longest time between two moments with sound.
const listen = watchWidget + `
const context = new AudioContext({sampleRate: 8000});
const analyser = new AnalyserNode(context, {fftSize: 256, smoothingTimeConstant: 0});
const levels = new Float32Array(128);
let stream, source;
setInterval(() => {
	const playing = part("[data-role=remote]")?.srcObject;
	if (playing !== stream && playing?.getAudioTracks().length) {
		source?.disconnect();
		(source = context.createMediaStreamSource(stream = playing)).connect(analyser);
	}
	analyser.getFloatFrequencyData(levels);
	const peak = Math.max(...levels), now = performance.now();
	heard.hz = peak > -45 ? levels.indexOf(peak) * 8000 / 256 : 0;
	if (heard.hz) {
		heard.gap = Math.max(heard.gap, heard.last ? now - heard.last : 0);
		heard.first ||= Date.now();
		heard.last = now;
	}
}, 20);
`

// startBrowser starts Chromium, by way of the command within if there is one.
func startBrowser(t *testing.T, within ...string) *browser {
	t.Helper()
	dir := e2e.Dir(t)
	microphone := filepath.Join(dir, "microphone.wav")
	must(t, os.WriteFile(microphone, toneFile(visitorHz), 0o600))
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.UserDataDir(filepath.Join(dir, "profile")), chromedp.WindowSize(900, 700), chromedp.WSURLReadTimeout(time.Minute),
		chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			if len(within) > 0 {
				cmd.Args = slices.Concat(within, cmd.Args)
				cmd.Path, cmd.Err = exec.LookPath(within[0])
			}
		}),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.DisableGPU, chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true), chromedp.IgnoreCertErrors,
		chromedp.Flag("autoplay-policy", "no-user-gesture-required"), chromedp.Flag("mute-audio", false),
		chromedp.Flag("use-fake-device-for-media-stream", "fps=5"), chromedp.Flag("use-fake-ui-for-media-stream", true),
		chromedp.Flag("use-file-for-fake-audio-capture", microphone),
	)
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	must(t, chromedp.Do(ctx))
	return &browser{ctx: ctx, site: startSite(t, listen)}
}

// startSite serves a page with a script, and the widget's tag with the attributes of the query.
func startSite(t *testing.T, script string) *httptest.Server {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var attributes strings.Builder
		for name, values := range r.URL.Query() {
			_, _ = fmt.Fprintf(&attributes, ` %s="%s"`, name, html.EscapeString(values[0]))
		}
		_, _ = fmt.Fprintf(w, `<!doctype html><html lang="en"><meta charset="utf-8"><title>Shop</title><h1>Shop</h1><script>%s</script><script%s data-processing="off" async></script>`,
			script, attributes.String())
	}))
	t.Cleanup(site.Close)
	return site
}

// toneFile returns a second of a tone as a WAV file.
func toneFile(hz float64) []byte {
	pcm := make([]int16, tone.Rate)
	tone.NewGenerator(hz, 12000).Fill(pcm)
	size := uint32(2 * len(pcm))
	var b []byte
	for _, field := range []any{
		[]byte("RIFF"), 36 + size, []byte("WAVEfmt "), uint32(16), uint16(1), uint16(1),
		uint32(tone.Rate), uint32(2 * tone.Rate), uint16(2), uint16(16), []byte("data"), size, pcm,
	} {
		b, _ = binary.Append(b, binary.LittleEndian, field)
	}
	return b
}

// tab shows the site's page with the widget.
type tab struct {
	ctx     context.Context // of Chromium
	firefox *firefox.Tab
	close   func()
}

func (b *browser) newTab(t *testing.T) *tab {
	t.Helper()
	p := &tab{}
	if b.firefox != nil {
		p.firefox = b.firefox.NewTab(t)
		p.close = p.firefox.Close
	} else {
		p.ctx, p.close = chromedp.NewContext(b.ctx)
	}
	t.Cleanup(p.close)
	return p
}

func (p *tab) navigate(t *testing.T, url string) {
	t.Helper()
	if p.firefox != nil {
		p.firefox.Navigate(t, url)
	} else {
		must(t, chromedp.Do(p.ctx, chromedp.Navigate(url)))
	}
}

func (p *tab) reload(t *testing.T) {
	t.Helper()
	if p.firefox != nil {
		p.firefox.Reload(t)
	} else {
		must(t, chromedp.Do(p.ctx, chromedp.Reload()))
	}
}

func (p *tab) back(t *testing.T) {
	t.Helper()
	if p.firefox != nil {
		p.firefox.Back(t)
		return
	}
	// A page from the back/forward cache has no load event, for which chromedp would wait.
	from := evaluate[string](t, p, "setTimeout(() => history.back()), location.href")
	eventually.Holds(t, soak.HangTimeout, "Chromium has gone back", func() error {
		_, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](fmt.Sprintf(`if (location.href === %q || document.readyState === "loading") throw "not yet"; true`, from)))
		return err
	})
}

// open loads a page that embeds the widget of base, with attributes such as "data-group=sales".
func (b *browser) open(t *testing.T, base string, attributes ...string) *tab {
	t.Helper()
	query := url.Values{"src": {base + "widget.js"}}
	for _, attribute := range attributes {
		name, value, _ := strings.Cut(attribute, "=")
		query.Set(name, value)
	}
	p := b.newTab(t)
	p.navigate(t, b.site.URL+"/?"+query.Encode())
	p.state(t, "idle")
	return p
}

func evaluate[T any](t *testing.T, p *tab, expression string) (result T) {
	t.Helper()
	if p.firefox != nil {
		p.firefox.Evaluate(t, expression, &result)
		return result
	}
	result, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	must(t, err)
	return result
}

// until waits for a JavaScript condition.
func (p *tab) until(t *testing.T, what, condition string) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, what, func() error {
		if evaluate[bool](t, p, "!!("+condition+")") {
			return nil
		}
		return fmt.Errorf("the page has %s", evaluate[string](t, p,
			`JSON.stringify([widget()?.dataset.state, part("[data-role=status]")?.textContent, part("[data-role=notice]")?.textContent, heard])`))
	})
}

func (p *tab) state(t *testing.T, state string) {
	t.Helper()
	p.until(t, "the widget is "+state, fmt.Sprintf("widget()?.dataset.state === %q", state))
}

func (p *tab) shows(t *testing.T, text string) {
	t.Helper()
	p.until(t, "the widget shows "+text, fmt.Sprintf("widget().shadowRoot.textContent.includes(%q)", text))
}

func (p *tab) click(t *testing.T, selector string) {
	t.Helper()
	p.until(t, "there is "+selector, fmt.Sprintf("part(%q)", selector))
	evaluate[bool](t, p, fmt.Sprintf("part(%q).click(), true", selector))
}

func (p *tab) press(t *testing.T, action string) {
	t.Helper()
	p.click(t, "[data-action="+action+"]")
}

func (p *tab) say(t *testing.T, text string) {
	t.Helper()
	evaluate[bool](t, p, fmt.Sprintf(`{const input = part("[data-role=chat-input]"); input.value = %q; input.dispatchEvent(new Event("input")); true}`, text))
	p.press(t, "send")
}

// hears waits until the widget has played a tone ten times that it was sampled, from
// now on.
func (p *tab) hears(t *testing.T, hz float64) {
	t.Helper()
	samples := 0
	eventually.Holds(t, soak.HangTimeout, fmt.Sprintf("the visitor hears %.0f Hz", hz), func() error {
		got := evaluate[float64](t, p, `widget()?.dataset.state === "connected" ? heard.hz : -1`)
		if math.Abs(got-hz) <= 40 {
			samples++
		}
		if samples < 10 {
			return fmt.Errorf("the visitor hears %.0f Hz; the widget is %s", got, evaluate[string](t, p, "String(widget()?.dataset.state)"))
		}
		return nil
	})
}

// gap returns the longest gap in the sound since the last call of gap.
func (p *tab) gap(t *testing.T) time.Duration {
	t.Helper()
	return time.Duration(evaluate[float64](t, p, "{const gap = heard.gap; heard.gap = 0; gap}") * float64(time.Millisecond))
}

// screenshot writes a picture of the page into $SCREENSHOTS, if that is set.
func (p *tab) screenshot(t *testing.T, name string) {
	t.Helper()
	if dir := os.Getenv("SCREENSHOTS"); dir != "" {
		png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600))
	}
}

// talk checks the sound in both directions.
func talk(t *testing.T, visitor *tab, agent *phone) {
	t.Helper()
	visitor.hears(t, agent.hz)
	agent.hears(t)
}
