//go:build integration || soak

package webcall

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/webcall/protocol"
	"bellwether/media/webcall/webhook"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const signingKey = "the-key-of-the-site-and-of-its-crm"

// crm is a webhook's receiver. It accepts what is signed, once it is up.
type crm struct {
	up     atomic.Bool
	mu     sync.Mutex
	events []webhook.Event
}

func (c *crm) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	mac := hmac.New(sha256.New, []byte(signingKey))
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("webhook-id"), r.Header.Get("webhook-timestamp"), body)
	var e webhook.Event
	switch {
	case r.Header.Get("webhook-signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) || json.Unmarshal(body, &e) != nil:
		w.WriteHeader(http.StatusUnauthorized)
	case !c.up.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.events = append(c.events, e)
	}
}

// byVisitor describes the events under their visitors' names.
func (c *crm) byVisitor() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]string{}
	for _, e := range c.events {
		d := e.Data
		all[d.Visitor.Name] += fmt.Sprint(strings.Fields(fmt.Sprintln(e.Type, d.Group, d.Visitor.Number, d.EndedBy, d.Cause, d.Text)))
	}
	return all
}

// checks runs webcall check, and expects an exit code and a line for each pattern.
func checks(t *testing.T, flags string, code int, patterns ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), e2e.Binary(t), strings.Fields("webcall check "+flags)...)
	out, err := cmd.CombinedOutput()
	t.Logf("webcall check %s\n%s", flags, out)
	if cmd.ProcessState.ExitCode() != code || strings.Contains(string(out), e2e.Password) {
		t.Errorf("got %v, want the exit code %d and no secret", err, code)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)^" + strings.ReplaceAll(pattern, " ", " +")).Match(out) {
			t.Errorf("no line is %q", pattern)
		}
	}
}

func TestWebhookEventsOutliveTheirReceiverAndTheirProxy(t *testing.T) {
	t.Parallel()
	host, receiver := loopback.Network(), new(crm)
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	secret := base64.StdEncoding.EncodeToString([]byte(signingKey))
	e2e.AddSecrets(secret)
	c := startCluster(t, host, fmt.Sprintf(`webhook: "%s/?key=%s", webhook_secret: whsec_%s, visitor_secret: %s`, server.URL, e2e.Password, secret, signingKey), false)
	agent, err := echo.Listen("alice", host(11))
	must(t, err)
	t.Cleanup(func() { _ = agent.Close() })
	c.addGroup(t, "sales", "--agent "+agent.URI())
	days := time.Now().UTC().Format(time.DateOnly) + "," + time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly)
	c.addGroup(t, "later", "--timezone UTC --closed-days "+days+" --agent "+agent.URI())

	const ann = `Ann "<b>" Ω`
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"exp": time.Now().Add(time.Hour).Unix()}).SignedString([]byte(signingKey))
	must(t, err)
	dial := func(name, group string) *client {
		page := connect(t, fmt.Sprintf("tcp://%s:8080", host(1)))
		page.send(t, protocol.Message{Type: protocol.WebCall, Group: group, From: name, Audio: true, Visitor: token, Fields: []protocol.Field{{Name: "number", Value: "555"}}})
		return page
	}
	dial(ann, "sales").confirm(t)
	bob := dial("Bob", "later")
	bob.expect(t, protocol.Reject)
	resp, err := http.Post(fmt.Sprintf("http://%s:8080/message", host(1)), "text/plain", strings.NewReader(
		fmt.Sprintf(`{"id": "message-1", "call": %q, "group": "later", "name": "Bob", "text": "hello", "visitor": %q}`, bob.call, token)))
	must(t, err)
	must(t, resp.Body.Close())

	socket := " --socket " + c.Node("n3").AdminSocket()
	checks(t, "--no-calls"+socket, 1, "Proxy w2", "ok widget", "ok websocket", "warning origins", "skipped agent", "failed webhook .*503")
	_, node := c.server(t)
	node.Kill()
	c.status(t, "the standby has the events", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 2 && s.Proxies[0].Serving == "w2" && s.Proxies[0].Webhook.Pending == 3
	})
	c.run(t, "webcall hangup --all")
	c.run(t, "worker drain w1 --yes")
	c.status(t, "the other proxy has the events", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 2 && s.Proxies[0].Webhook.Pending == 0 && s.Proxies[1].Webhook.Pending == 4
	})
	c.run(t, "worker remove w1 --yes")
	checks(t, "--group later"+socket, 1, "The agents' phones will ring", "ok agent alice", "ok audio sound arrives", "ok audio .*tone back")

	alarmed := func(want bool) {
		eventually.Holds(t, soak.HangTimeout, fmt.Sprint("the alarm is ", want), func() error {
			s, err := c.admin.Status(t.Context())
			if slices.ContainsFunc(s.Alarms, func(a api.Alarm) bool { return strings.HasPrefix(a.Code, "webhook_failing") }) != want {
				return fmt.Errorf("the alarms are %+v", s.Alarms)
			}
			return err
		})
	}
	alarmed(true)
	if out := c.run(t, "webcall status"); !strings.Contains(out, "failing: 503") {
		t.Errorf("the status is\n%s", out)
	}
	receiver.up.Store(true)
	checks(t, "--no-calls --json"+socket, 0, `.*accepts a.* test event`)
	alarmed(false)
	c.status(t, "nothing is pending", func(s api.WebCallStatus) bool { return s.Silent == 0 && s.Proxies[0].Webhook.Pending == 0 })
	want := map[string]string{"": "[test]", ann: "[answered sales 555][ended sales 555 network]", "Bob": "[missed later 555 closed][message later hello]"}
	if got := receiver.byVisitor(); !maps.Equal(got, want) {
		t.Errorf("the receiver has\n%q, want\n%q", got, want)
	}
	checks(t, "--socket "+node.AdminSocket(), 1, ".*the check needs a running proxy")
}
