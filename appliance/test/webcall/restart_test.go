//go:build integration || soak

package webcall

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestAStandaloneNodeIsChangedDuringACall runs the node as its unit does.
func TestAStandaloneNodeIsChangedDuringACall(t *testing.T) {
	t.Parallel()
	host, dir, browser := loopback.Network(), e2e.Dir(t), startBrowser(t)
	alice, smtp := startPhone(t, "alice", host(11), 1000, "", ""), emailtest.Start(t, email.StartTLS)
	var p proxy
	p.Config, p.URL = dir+"/bellwether.yaml", fmt.Sprintf("http://%v:8080/", host(1))
	configure := func(keys string) {
		text := fmt.Sprintf("node: {data_dir: %s/data}\nwebcall: {address: %v, %s}\n", dir, host(1), keys)
		process.Files{"bellwether.yaml": text, "mail.pem": smtp.CA}.Write(t, dir)
	}
	start := func() *process.Process {
		cmd := exec.Command(e2e.Binary(t), "node", "-c", p.Config)
		cmd.Env = append(os.Environ(), "BELLWETHER_RESTARTS_FROM="+e2e.Binary(t))
		return run(t, "node", cmd)
	}
	configure("origins: [https://www.example.org]")
	p.run(t, "cluster init")
	node := start()
	eventually.NoError(t, soak.HangTimeout, func() error {
		return exec.Command(e2e.Binary(t), "webcall", "group", "add", "default", "--agent", alice.uri, "--email", "owner@example.org", "-c", p.Config).Run()
	})
	eventually.NoError(t, soak.HangTimeout, func() error {
		response, err := http.Get(p.URL)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	browser.open(t, p.URL)
	p.status(t, "the site is named", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 1 && s.Proxies[0].RefusedOrigin == browser.site.URL
	})

	origins := fmt.Sprintf("origins: [%q]", browser.site.URL)
	configure(origins + ", server: pbx.test, sip_ca: /nonexistent.pem")
	if out, err := exec.Command(e2e.Binary(t), "reload", "-c", p.Config).CombinedOutput(); err == nil || !strings.Contains(string(out), "webcall.sip_ca") {
		t.Errorf("a reload with a missing file: %v, %s", err, out)
	}
	configure(origins)
	p.run(t, "reload")
	visitor := browser.open(t, p.URL)
	visitor.press(t, "call")
	alice.answer(t)
	talk(t, visitor, alice)

	configure(fmt.Sprintf("%s, smtp_server: %q, smtp_from: %s, smtp_user: %s, smtp_password: %s, smtp_ca: %s/mail.pem", origins, smtp.Address, smtp.From, smtp.User, smtp.Password, dir))
	if out := p.run(t, "reload"); strings.Contains(out, "restart") || strings.Contains(out, smtp.Password) {
		t.Errorf("reload prints %s", out)
	}
	leaveMessage(t, http.DefaultClient, p.URL, "ring me back")
	if m := smtp.Next(); m.Get("To") != "<owner@example.org>" || !strings.Contains(m.Text, "> ring me back") {
		t.Errorf("the mail is %+v", m)
	}

	visitor.gap(t)
	must(t, node.Cmd.Process.Signal(syscall.SIGINT))
	must(t, node.Wait())
	node = start()
	talk(t, visitor, alice)
	e2e.Progress("restart: the sound had a gap of %v", visitor.gap(t))
	if alice.Count("CALL_CLOSED") > 0 || len(smtp.Mails) > 0 {
		t.Error("the restart has ended the call, or repeated the mail")
	}
	must(t, node.Cmd.Process.Signal(syscall.SIGTERM))
	alice.event(t, "CALL_CLOSED")
	visitor.state(t, "ended")
	must(t, node.Wait())
}
