//go:build integration || soak

package webcall

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/packaging/soak"
)

// coturnHost is on the public LAN.
const coturnHost = 50

// TestAWebCallPassesAFirewall has the nodes behind nginx, and a visitor who reaches none
// of their ports. nginx and coturn are configured as docs/guides/webcall.md shows.
//
//test:soak
func TestAWebCallPassesAFirewall(t *testing.T) {
	t.Parallel()
	w := newInternet(t)
	url, turn := fmt.Sprintf("https://%v/call/", w.public.Addr(nginxHost)), w.public.Addr(coturnHost)
	w.start(t, url, func(node int) string {
		return fmt.Sprintf(`url: "%sn%d/", trusted_proxies: [%v/32], turn: ["turn:%v:3478"], turn_secret: %s`,
			url, node, w.company.Private.Addr(nginxHost), turn, e2e.Password)
	})
	startNginx(t, w.newServer(t, nginxHost), identity.Dir(w.Node("n3").DataDir()))
	startCoturn(t, w.public.NewHost(t, coturnHost), turn)

	step(t, "the node's own page shows the tag with the path, and calls", func(t *testing.T) {
		w.home.Block(t, "th dport { 8080, 8090 }")
		visitor := w.browser.open(t, url)
		defer visitor.close()
		must(t, chromedp.Do(visitor.ctx, chromedp.Navigate(url)))
		if tag := evaluate[string](t, visitor, `document.querySelector("pre").textContent`); !strings.Contains(tag, `src="`+url+`widget.js"`) {
			t.Errorf("the page shows %s, want the script of %s", tag, url)
		}
		evaluate[bool](t, visitor, listen+"true")
		visitor.press(t, "call")
		w.alice.answer(t)
		visitor.hears(t, w.alice.hz) // this page suppresses noise, and so the visitor's tone
		w.hangUp(t, visitor, w.alice)
	})
	step(t, "media goes through the TURN server", func(t *testing.T) {
		w.home.Block(t, "th dport { 8080, 8090 }")
		visitor := w.call(t)
		w.talksOver(t, visitor, "udp", turn)
		w.hangUp(t, visitor, w.alice)
	})
	step(t, "with HTTPS alone audio goes over the WebSocket, also after its node is unplugged", func(t *testing.T) {
		w.home.Block(t, "th dport != 443")
		visitor := w.call(t)
		visitor.until(t, "the widget has given up WebRTC", `peers.length && peers.every((peer) => peer.connectionState === "closed")`)
		visitor.gap(t)
		plug := w.unplugNode(t)
		defer plug()
		talk(t, visitor, w.alice)
		e2e.Progress("unplugged node behind nginx: the sound had a gap of %v", visitor.gap(t))
		w.hangUp(t, visitor, w.alice)
	})
}

// documented returns the example of docs/guides/webcall.md in a language, with replacements.
func documented(t *testing.T, language string, oldnew ...string) string {
	t.Helper()
	return documentedIn(t, "webcall.md", language, oldnew...)
}

func documentedIn(t *testing.T, guide, language string, oldnew ...string) string {
	t.Helper()
	docs, err := os.ReadFile("../../../docs/guides/" + guide)
	must(t, err)
	_, rest, ok := strings.Cut(string(docs), "```"+language+"\n")
	if !ok {
		t.Fatalf("docs/guides/%s has no example in %s", guide, language)
	}
	example, _, _ := strings.Cut(rest, "```")
	return strings.NewReplacer(oldnew...).Replace(example)
}

const nginxConfig = `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
access_log off;
client_body_temp_path tmp;
proxy_temp_path tmp;
fastcgi_temp_path tmp;
scgi_temp_path tmp;
uwsgi_temp_path tmp;
%s}
`

// startNginx starts nginx with the certificate of a node's identity.
func startNginx(t *testing.T, ns netns.Namespace, identityDir string) {
	t.Helper()
	runNginx(t, ns, documented(t, "nginx", "/etc/nginx/call.pem", filepath.Join(identityDir, pki.NodeFile), "/etc/nginx/call.key", filepath.Join(identityDir, pki.NodeKeyFile)))
}

func runNginx(t *testing.T, ns netns.Namespace, site string) {
	t.Helper()
	dir := e2e.Dir(t)
	must(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxConfig, site), 0o600))
	startServer(t, ns, "127.0.0.1:443", exec.Command("/usr/sbin/nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr"))
}

func startCoturn(t *testing.T, ns netns.Namespace, addr netip.Addr) {
	t.Helper()
	dir := e2e.Dir(t)
	config := filepath.Join(dir, "turnserver.conf")
	must(t, os.WriteFile(config, []byte(documented(t, "ini", "SECRET", e2e.Password)), 0o600))
	startServer(t, ns, netip.AddrPortFrom(addr, 3478).String(), exec.Command("turnserver", "-c", config,
		"--log-file=stdout", "--pidfile="+filepath.Join(dir, "pid"), "--db="+filepath.Join(dir, "db")))
}

// startServer runs a program in a namespace, and waits until it accepts connections.
func startServer(t *testing.T, ns netns.Namespace, addr string, cmd *exec.Cmd) {
	t.Helper()
	ns.Do(t, func() {
		p := run(t, filepath.Base(cmd.Path), cmd)
		must(t, p.Dial(t, soak.HangTimeout, addr).Close())
	})
}
