//go:build soak

package reconnect

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"

	"bellwether/appliance/test/e2e"
)

// page has JsSIP's default timers, and no keep-alive. It fetches the test's commands.
const page = `<!doctype html><script src="jssip.js"></script><script type="module">
const ua = new JsSIP.UA({sockets: [new JsSIP.WebSocketInterface("wss://%v:8089")], uri: "sip:%s@%s", password: %q});
const report = (source, ...events) => events.forEach((name) => source.on(name, (e) => console.log("JsSIP " + name + " " + e.cause)));
let session;
report(ua, "registered", "disconnected");
ua.on("newRTCSession", (e) => report(session = e.session, "progress", "confirmed", "ended", "failed"));
ua.start();
for (;;) {
	const command = await (await fetch("command")).text();
	const options = {mediaConstraints: {audio: true, video: false}};
	isNaN(command) ? session[command](options) : ua.call(command, options);
}
</script>`

func (s *site) jssip(t *testing.T) *phone {
	t.Helper()
	library, err := exec.Command("../../../packaging/widget.sh", "jssip").Output()
	must(t, err)
	user, ns := s.newUser(t, true)
	files := map[string][]byte{"/": fmt.Appendf(nil, page, s.Nodes[0].Service, user, domain, e2e.Password), "/jssip.js": library}
	commands := make(chan string, 1)
	var web *httptest.Server
	ns.Do(t, func() {
		web = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body := files[r.URL.Path]
			if r.URL.Path == "/command" {
				select {
				case command := <-commands:
					body = []byte(command)
				case <-r.Context().Done():
				}
			}
			_, _ = w.Write(body)
		}))
	})
	t.Cleanup(web.Close)
	p, o := newPhone(t, "JsSIP on wss", user, ns.Prefix(), "JsSIP registered", "JsSIP progress", "JsSIP confirmed", "JsSIP (ended|failed)")
	o.Start(t, o.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--enable-logging=stderr", "--user-data-dir="+o.Dir,
		"--disable-background-networking", "--disable-component-update", "--ignore-certificate-errors", "--remote-debugging-port=0",
		"--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream", web.URL))
	p.answer = func() { commands <- "answer" }
	p.hangUp = func() { commands <- "terminate" }
	p.dial = func(to *phone) { commands <- to.user }
	p.await(t, registered)
	return p
}
