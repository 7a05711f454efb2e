// Package firefox drives a headless Firefox ESR by WebDriver BiDi.
//
// The browser has a microphone that plays a tone and a camera, accepts any certificate,
// and by default resolves no name, so it reaches none of Mozilla's servers. Without a
// sound card it runs no AudioContext, and its WebRTC does not reach a loopback address.
// Whatever goes wrong fails the test that asked.
package firefox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/coder/websocket"

	"bellwether/appliance/test/e2e/process"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Preferences are those of about:config.
type Preferences map[string]any

var defaults = Preferences{
	"media.navigator.streams.fake": true, "media.navigator.permission.disabled": true, "media.autoplay.default": 0,
	"devtools.console.stdout.content": true, "devtools.console.stdout.chrome": false,
	"extensions.webcompat.enable_interventions": false, "extensions.webcompat.enable_shims": false,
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

type object = map[string]any

// Browser is a running Firefox. Its output has the pages' consoles.
type Browser struct {
	*process.Process

	mu   sync.Mutex // for one command at a time
	conn *websocket.Conn
	id   int
}

// Start starts Firefox in the caller's network namespace, with its profile in o.Dir.
func Start(t testing.TB, o process.Options, preferences Preferences) *Browser {
	t.Helper()
	all := maps.Clone(defaults)
	maps.Copy(all, preferences)
	var file []byte
	for name, value := range all {
		file = fmt.Appendf(file, "user_pref(%q, %#v);\n", name, value)
	}
	process.Files{"user.js": string(file)}.Write(t, o.Dir)
	cmd := o.Command("firefox-esr", "--headless", "--no-remote", "--profile", o.Dir, "--remote-debugging-port", "0", "about:blank")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + o.Dir, "TMPDIR=" + o.Dir, "MOZ_CRASHREPORTER_DISABLE=1"}
	b := &Browser{Process: o.Start(t, cmd)}
	addr := b.Expect(t, `WebDriver BiDi listening on ws://(\S+)\n`)[1]
	tcp := b.Dial(t, soak.HangTimeout, addr) // net/http would dial on another thread, outside the namespace
	client := &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return tcp, nil }}}
	var err error
	if b.conn, _, err = websocket.Dial(t.Context(), "ws://"+addr+"/session", &websocket.DialOptions{HTTPClient: client}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.conn.CloseNow() })
	b.conn.SetReadLimit(-1)
	b.must(t, "session.new", object{"capabilities": object{"alwaysMatch": object{"acceptInsecureCerts": true}}}, nil)
	return b
}

func (b *Browser) command(method string, params object, result any) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), soak.HangTimeout)
	defer cancel()
	b.id++
	request, err := json.Marshal(object{"id": b.id, "method": method, "params": params})
	if err != nil {
		return err
	}
	if err := b.conn.Write(ctx, websocket.MessageText, request); err != nil {
		return err
	}
	_, data, err := b.conn.Read(ctx) // no event is subscribed to
	if err != nil {
		return err
	}
	response := struct {
		Error, Message string
		Result         any
	}{Result: result}
	if err := json.Unmarshal(data, &response); err != nil || response.Error == "" {
		return err
	}
	return fmt.Errorf("%s: %s", response.Error, response.Message)
}

func (b *Browser) must(t testing.TB, method string, params object, result any) {
	t.Helper()
	if err := b.command(method, params, result); err != nil {
		t.Fatalf("Firefox: %s: %v", method, err)
	}
}

// Tab is a tab of a Browser.
type Tab struct {
	browser *Browser
	id      string
}

// NewTab opens an empty tab.
func (b *Browser) NewTab(t testing.TB) *Tab {
	t.Helper()
	var created struct{ Context string }
	b.must(t, "browsingContext.create", object{"type": "tab"}, &created)
	return &Tab{b, created.Context}
}

// Navigate loads a page, and does not wait for its asynchronous scripts.
func (p *Tab) Navigate(t testing.TB, url string) {
	t.Helper()
	p.browser.must(t, "browsingContext.navigate", object{"context": p.id, "url": url, "wait": "interactive"}, nil)
}

// Reload loads the page again, as Navigate does.
func (p *Tab) Reload(t testing.TB) {
	t.Helper()
	p.browser.must(t, "browsingContext.reload", object{"context": p.id, "wait": "interactive"}, nil)
}

// Back goes to the previous page, and returns when that has been parsed.
func (p *Tab) Back(t testing.TB) {
	t.Helper()
	var from string
	p.Evaluate(t, "location.href", &from)
	p.browser.must(t, "browsingContext.traverseHistory", object{"context": p.id, "delta": -1}, nil)
	eventually.Holds(t, soak.HangTimeout, "Firefox has gone back", func() error {
		return p.evaluate(fmt.Sprintf(`if (location.href === %q || document.readyState === "loading") throw "not yet"`, from), new(any))
	})
}

// Close closes the tab, if it is open.
func (p *Tab) Close() { _ = p.browser.command("browsingContext.close", object{"context": p.id}, nil) }

// Evaluate runs a script, awaits its value, and decodes that into result as if it were JSON.
func (p *Tab) Evaluate(t testing.TB, script string, result any) {
	t.Helper()
	if err := p.evaluate(script, result); err != nil {
		t.Fatalf("Firefox: %.200s: %v", script, err)
	}
}

func (p *Tab) evaluate(script string, result any) error {
	var outcome struct {
		Result           any
		ExceptionDetails *struct{ Text string }
	}
	if err := p.browser.command("script.evaluate", object{"expression": script, "target": object{"context": p.id}, "awaitPromise": true}, &outcome); err != nil {
		return err
	}
	if outcome.ExceptionDetails != nil {
		return errors.New(outcome.ExceptionDetails.Text)
	}
	data, err := json.Marshal(plain(outcome.Result))
	if err != nil {
		return err
	}
	return json.Unmarshal(data, result)
}

// plain takes the type tags off a script.RemoteValue.
func plain(remote any) any {
	tagged, _ := remote.(object)
	items, _ := tagged["value"].([]any)
	switch tagged["type"] {
	case "array":
		for i, item := range items {
			items[i] = plain(item)
		}
		return items
	case "object":
		fields := object{}
		for _, item := range items {
			pair := item.([]any)
			fields[fmt.Sprint(pair[0])] = plain(pair[1])
		}
		return fields
	}
	return tagged["value"]
}
