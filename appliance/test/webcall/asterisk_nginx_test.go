//go:build interop

package webcall

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
)

// TestAsteriskBehindNginx has nginx on the proxy's machine, with the block of the guide.
func TestAsteriskBehindNginx(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{})
	name, dir := o.net.public.Addr(1).String(), e2e.Dir(t)
	o.serve(t, "--agent", "1001", "--presence", "--url", "https://"+name+"/")
	must(t, exec.Command("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN="+name, "-out", dir+"/call.pem", "-keyout", dir+"/call.key").Run())
	runNginx(t, o.machine, documentedIn(t, pbxGuide, "nginx", "/etc/nginx", dir, "call.example.org", name))
	o.net.home.Block(t, "tcp dport != 443")

	// The router gives each visitor's connections an address of their own.
	watcher, visitors := o.browser.open(t, o.URL), 0
	visit := func(availability string) *tab {
		t.Helper()
		visitors++
		o.net.home.Map(t, 2, o.net.public.Addr(200+visitors))
		// The widget itself asks only every 30 s.
		watcher.until(t, "the group is "+availability, fmt.Sprintf(
			`(fetch(%q).then((r) => r.json()).then((c) => window.availability = c.availability), window.availability === %q)`, o.URL+"config?group=default", availability))
		visitor := o.browser.open(t, o.URL)
		visitor.until(t, "the button says "+availability, fmt.Sprintf("widget().dataset.availability === %q", availability))
		visitor.press(t, "call")
		return visitor
	}
	queue := []*tab{visit("available")}
	o.alice.answer(t)
	talk(t, queue[0], o.alice)
	for range 3 { // one address may have three calls
		visitor := visit("busy")
		visitor.state(t, "queued")
		queue = append(queue, visitor)
	}
	for i, visitor := range queue {
		if i > 0 {
			o.alice.answer(t)
		}
		talk(t, visitor, o.alice)
		visitor.chatsWith(t, o.alice)
		visitor.hangsUpOn(t, o.alice)
	}
	o.ended(t)

	o.alice.Send(t, "quit", "") // her phone unregisters, and Asterisk's hint says so
	visitor := visit("away")
	visitor.enters(t, "name", "Zoë")
	visitor.enters(t, "number", "+49 30 123456")
	visitor.enters(t, "text", "Please call back")
	visitor.press(t, "leave")
	visitor.until(t, "the message is sent", `part("[data-role=sent]")`)
	if evaluate[int](t, visitor, "prompts") != 0 {
		t.Error("the page has asked for the microphone though nobody is there")
	}
	if out := o.run(t, "webcall missed list --json"); !strings.Contains(out, "Please call back") || !strings.Contains(out, "+49 30 123456") {
		t.Errorf("the message is not listed:\n%s", out)
	}
}
