//go:build integration || soak

package webcall

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/visitor"
	"bellwether/controller/api"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// rawHTTP sends a request whose body has or claims a length, and returns the whole response.
func rawHTTP(t *testing.T, url, head string, length int, body string) string {
	t.Helper()
	c := connect(t, url)
	must(t, c.SetDeadline(time.Now().Add(soak.HangTimeout)))
	_, err := fmt.Fprintf(c, "%s\r\nContent-Length: %d\r\n\r\n%s", head, length, body)
	must(t, err)
	response, _ := io.ReadAll(c) // a reset may follow it
	return string(response)
}

func TestAMessageSurvivesTheNodeThatTookIt(t *testing.T) {
	t.Parallel()
	ctx, host := t.Context(), loopback.Network()
	c := startCluster(t, host, `origins: ["https://www.example.org"]`, false)
	c.addGroup(t, "sales", fmt.Sprint("--agent sip:nobody@", host(11)))
	c.status(t, "both proxies take messages", func(s api.WebCallStatus) bool {
		return len(s.Proxies) == 2 && s.Proxies[0].NoMessages+s.Proxies[1].NoMessages == ""
	})
	listed := func(what string, ok func(api.MissedCall) bool) (m api.MissedCall) {
		t.Helper()
		eventually.Holds(t, soak.HangTimeout, what, func() error {
			page, err := c.admin.MissedCalls(ctx, api.MissedCallQuery{All: true})
			if len(page.Calls) != 1 || !ok(page.Calls[0]) {
				return errors.Join(fmt.Errorf("got %+v", page), err)
			}
			m = page.Calls[0]
			return nil
		})
		return m
	}

	page := connect(t, fmt.Sprintf("tcp://%s:8080", host(1)))
	page.send(t, protocol.Message{Type: protocol.WebCall, Group: "sales", From: "Zoë", Subject: "Order 4711", Audio: true,
		Page: "https://www.example.org/orders", Fields: []protocol.Field{{Name: "number", Value: "555 0100"}}})
	page.send(t, protocol.Message{Type: protocol.EndCall})
	listed("the call is listed", func(m api.MissedCall) bool {
		return m.Cause == api.MissedAbandoned && m.Name == "Zoë" && m.Number == "555 0100" && m.Subject == "Order 4711" && m.Page != ""
	})

	const post, body = "POST /message HTTP/1.0", `{"id":"12345678","group":"sales","text":"a private word"}`
	refusals := map[int]string{
		http.StatusForbidden:             rawHTTP(t, c.url, post+"\r\nOrigin: https://other.test", len(body), body),
		http.StatusRequestEntityTooLarge: rawHTTP(t, c.url, post, 73<<10, strings.Repeat(" ", 73<<10)),
	}
	if soak.Enabled { // it takes 10 s
		refusals[http.StatusBadRequest] = rawHTTP(t, c.url, post, len(body)+1, body)
	}
	for code, got := range refusals {
		if !strings.HasPrefix(got, fmt.Sprint("HTTP/1.0 ", code)) || !strings.Contains(got, `{"error":`) || !strings.Contains(got, "Allow-Origin") {
			t.Errorf("got %s, want %d", got, code)
		}
	}

	v := visitor.Visitor{URL: fmt.Sprintf("ws://%s:8090/ws", host(3)), Group: "sales"}
	message := visitor.Message{ID: "12345678", Call: page.call, Text: "a private word" + strings.Repeat("<", 1986)}
	eventually.NoError(t, soak.HangTimeout, func() error { return v.Leave(ctx, message) })
	has := func(pattern string) func(*localcluster.Node) bool {
		return func(n *localcluster.Node) bool {
			names, _ := filepath.Glob(filepath.Join(n.DataDir(), pattern))
			return slices.ContainsFunc(names, func(name string) bool {
				content, _ := os.ReadFile(name)
				return strings.Contains(string(content), "a private word")
			})
		}
	}
	taker := c.Nodes[slices.IndexFunc(c.Nodes, has("missed/*"))]
	taker.Kill()
	if !slices.ContainsFunc(c.Nodes, has("cdr-copies/*")) {
		t.Error("the message was acknowledged without its copy")
	}
	m := listed("the message has joined its call", func(m api.MissedCall) bool { return m.Text == message.Text && m.Name == "Zoë" })
	eventually.True(t, soak.HangTimeout, "the metric counts it", func() bool {
		return strings.Contains(rawHTTP(t, fmt.Sprintf("http://%s:9400", host(3)), "GET /metrics HTTP/1.0", 0, ""), "\nbellwether_webcall_missed_open 1\n")
	})

	c.status(t, "the other proxy serves both groups", func(s api.WebCallStatus) bool { return len(s.Proxies) == 2 })
	if !soak.Enabled { // alone, a node waits 10 s for a second one
		must(t, taker.Start())
	}
	c.run(t, "webcall missed done "+m.ShortID())
	eventually.NoError(t, soak.HangTimeout, func() error { return v.Leave(ctx, message) })
	listed("it is done, whatever the page repeats", func(m api.MissedCall) bool { return m.Done && strings.HasSuffix(m.MarkedBy, "@n3") })
	c.status(t, "none is open", func(s api.WebCallStatus) bool { return s.MissedOpen != nil && *s.MissedOpen == 0 })
	if audit := c.run(t, "audit"); !strings.Contains(audit, m.ID) {
		t.Errorf("the audit log lacks the mark:\n%s", audit)
	}
	if records, err := c.admin.CallRecords(ctx, api.CallRecordQuery{}); len(records.Records) != 1 {
		t.Errorf("one call has the records %+v, %v", records, err)
	}
	for _, n := range c.Nodes {
		if log := n.LogTail(10_000); has("cdr/*")(n) || strings.Contains(log, "a private word") || strings.Contains(log, "555 0100") {
			t.Errorf("the call records or the log of %s have what the visitor typed", n.Name)
		}
	}
}
