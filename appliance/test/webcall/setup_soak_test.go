//go:build soak

package webcall

import (
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/trust/identity"
)

// clickToRinging presses the button, and yields the milliseconds until the widget rings.
const clickToRinging = `new Promise((resolve) => {
	const clicked = performance.now();
	new MutationObserver(() => /ringing|error/.test(widget().dataset.state) && resolve(performance.now() - clicked)).observe(widget(), {attributes: true});
	part("[data-action=call]").click();
})`

// TestCallSetupTimes measures how long a visitor waits, each time on a new page.
func TestCallSetupTimes(t *testing.T) {
	ringing, sound := startDirect(t).setupTimes(t)
	judge(t, "click to ringing", ringing, 700*time.Millisecond)
	judge(t, "answer to sound", sound, 300*time.Millisecond)
}

func TestCallSetupTimesWithHTTPSAlone(t *testing.T) {
	w := newInternet(t)
	url := fmt.Sprintf("https://%v/call/", w.public.Addr(nginxHost))
	w.start(t, url, func(node int) string {
		return fmt.Sprintf(`url: "%sn%d/", trusted_proxies: [%v/32]`, url, node, w.company.Private.Addr(nginxHost))
	})
	startNginx(t, w.newServer(t, nginxHost), identity.Dir(w.Node("n3").DataDir()))
	w.home.Block(t, "th dport != 443")
	_, sound := w.setupTimes(t)
	judge(t, "answer to sound", sound, 1500*time.Millisecond)
}

// setupTimes has the agent answer at once.
func (w *internet) setupTimes(t *testing.T) (ringing, sound []time.Duration) {
	for range trials {
		visitor := w.browser.open(t, w.url, "data-group=sales")
		ringing = append(ringing, time.Duration(evaluate[float64](t, visitor, clickToRinging)*float64(time.Millisecond)))
		visitor.state(t, "ringing")
		w.alice.event(t, "CALL_INCOMING")
		accepted := time.Now()
		w.alice.Send(t, "accept", "")
		talk(t, visitor, w.alice)
		sound = append(sound, time.UnixMilli(evaluate[int64](t, visitor, "heard.first")).Sub(accepted))
		w.hangUp(t, visitor, w.alice)
		visitor.close()
	}
	return ringing, sound
}
