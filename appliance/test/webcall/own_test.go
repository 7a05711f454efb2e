//go:build integration || soak

package webcall

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/standalone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// The proxy's node has CSCFs of the call, too, and dies with them. The cluster is also
// the presence server, and the phone requires SRTP.
func TestAWebCallThroughOurOwnClusterSurvivesItsNode(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	browser := startBrowser(t)
	c := startCluster(t, host, fmt.Sprintf(`server: "%s;transport=tls", domain: %s, user: web, password: %s, register: true, origins: ["*"]`,
		host(3), domain, e2e.Password), true)
	for _, user := range []string{"web", "alice"} {
		s := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: "sip:" + user + "@" + domain}}}
		provisioning.Algorithms{}.SetPassword(&s, e2e.Password)
		_, err := c.admin.ImportSubscribers(t.Context(), []api.NewSubscriber{s})
		must(t, err)
	}
	alice := startPhone(t, "alice", host(11), 1000, domain, fmt.Sprintf(`outbound="sip:%s";pubint=600;mediaenc=srtp-mand`, host(3)), "module srtp.so")
	c.registered(t)
	c.addGroup(t, "default", "--presence --agent "+alice.uri)
	is := func(presence string) {
		t.Helper()
		c.status(t, "alice is "+presence, func(s api.WebCallStatus) bool { return len(s.Agents) == 1 && s.Agents[0].Presence == presence })
	}
	alice.Send(t, "presence_offline", "")
	is("closed")
	alice.Send(t, "presence_online", "")
	is("open")
	visitor := browser.open(t, c.url)
	visitor.press(t, "call")
	alice.answer(t)
	talk(t, visitor, alice)
	worker, node := c.server(t)
	node.Kill()
	c.moved(t, worker)
	talk(t, visitor, alice)
	alice.Send(t, "hangup", "")
	visitor.state(t, "ended")
	alice.Send(t, "presence_offline", "")
	is("closed")
}

// One command serves a phone that is called directly, over TCP. The page's audio goes over the
// WebSocket, as where UDP is blocked, and the phone speaks A-law.
func TestServe(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	browser := startBrowser(t)
	alice := startPhone(t, "alice", host(11), 1000, "", "audio_codecs=PCMA")
	tmp := e2e.Dir(t)
	cmd := exec.Command(e2e.Binary(t), "webcall", "serve", "--json", "--address", host(1).String(), "--agent", alice.uri+";transport=tcp", "--origin", browser.site.URL)
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	serve := run(t, "webcall serve", cmd)
	var node standalone.Node
	must(t, json.Unmarshal([]byte(serve.Expect(t, `(?s)\{.*"config".*\}`)[0]), &node))
	if want := fmt.Sprintf(`<script src="http://%s:8080/widget.js" data-group="default" async></script>`, host(1)); node.Snippet != want {
		t.Errorf("the snippet is %s, want %s", node.Snippet, want)
	}
	visitor := browser.open(t, node.URL, "data-transport=websocket")
	visitor.press(t, "call")
	alice.answer(t)
	talk(t, visitor, alice)

	leaveMessage(t, http.DefaultClient, node.URL, "ring me back")
	must(t, cmd.Process.Signal(syscall.SIGINT))
	serve.Expect(t, `"text":"ring me back"`)
	alice.event(t, "CALL_CLOSED")
	visitor.state(t, "ended")
	eventually.Holds(t, soak.HangTimeout, "the node's directory is gone", func() error {
		if left, _ := filepath.Glob(filepath.Join(tmp, "*")); len(left) > 0 {
			return fmt.Errorf("%s is left", left[0])
		}
		return nil
	})
}
