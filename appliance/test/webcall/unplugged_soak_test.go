//go:build soak

package webcall

import (
	"fmt"
	"net/url"
	"os/exec"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// requestTimes lists the page's requests, with their start and end in milliseconds.
const requestTimes = `performance.getEntriesByType("resource").map((r) => [r.name.split("?")[0], r.startTime | 0, r.responseEnd | 0].join(" ")).join(", ")`

// TestFirefoxCallsAfterAnUnplug measures from the loss of the node that serves the script to
// the ringing of the agent's phone. The node also has a proxy, and every other time the dispatcher.
func TestFirefoxCallsAfterAnUnplug(t *testing.T) {
	w := newInternet(t)
	w.inFirefox = true
	w.start(t, w.serviceURL(3), func(int) string { return "tls: true" })
	w.hangUp(t, w.call(t), w.alice)
	for _, visit := range []string{"a new visitor", "an open page"} {
		t.Run(visit, func(t *testing.T) {
			var took []time.Duration
			for trial := range 6 {
				host := 1 + trial%2
				visitor := w.browser.newTab(t)
				load := func() {
					script := w.serviceURL(host) + "widget.js?" + time.Now().Format("150405.000") // not from the cache
					visitor.navigate(t, w.browser.site.URL+"/?data-group=sales&src="+url.QueryEscape(script))
					visitor.state(t, "idle")
				}
				if visit == "an open page" {
					load()
					visitor.until(t, "the page has its configuration", `widget().dataset.availability !== "unknown"`)
				}
				w.company.Private.Unplug(t, host)
				unplugged := time.Now()
				if visit == "a new visitor" {
					load()
				}
				visitor.press(t, "call")
				clicked := time.Since(unplugged)
				w.alice.event(t, "CALL_INCOMING")
				took = append(took, time.Since(unplugged))
				t.Logf("n%d: clicked after %v, ringing after %v; requests: %s", host, clicked, took[trial], evaluate[string](t, visitor, requestTimes))
				w.alice.Send(t, "accept", "")
				talk(t, visitor, w.alice)
				w.company.Private.Plug(t, host)
				w.inSync(t)
				w.hangUp(t, visitor, w.alice)
				visitor.close()
				for _, name := range []string{"n1", "n2", "n3"} { // n3 shows the plan, and the leader makes it again
					eventually.Holds(t, soak.HangTimeout, name+" has its link to the node again", func() error {
						return exec.CommandContext(t.Context(), w.Spec.Binary, "node", "giveback", fmt.Sprint("n", host), "--dry-run", "--socket", w.Node(name).AdminSocket()).Run()
					})
				}
				w.run(t, fmt.Sprintf("node giveback n%d --yes", host))
				w.status(t, "the proxies are at home", func(s api.WebCallStatus) bool {
					return len(s.Proxies) == 2 && s.Proxies[0].Serving == "w1" && s.Proxies[1].Serving == "w2"
				})
				w.inSync(t)
			}
			judge(t, visit+": unplugged to ringing", took, 3*time.Second)
		})
	}
}
