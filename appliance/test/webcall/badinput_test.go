//go:build integration || soak

package webcall

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/golang-jwt/jwt/v5"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/controller/api"
	"bellwether/media/stream/udp"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const visitorSecret = "0123456789abcdef0123456789abcdef"

// guarded is a cluster that demands visitor tokens, with a built-in agent.
type guarded struct {
	cluster
	proxy string // URL of w1
	agent string
}

func visitorToken(t *testing.T, secret string, lifetime time.Duration, claims jwt.MapClaims) string {
	t.Helper()
	claims["exp"] = time.Now().Add(lifetime).Unix()
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	must(t, err)
	return token
}

// webCall is a WebCall that is in order.
func webCall(t *testing.T, visitor string) protocol.Message {
	token := visitorToken(t, visitorSecret, 10*time.Minute, jwt.MapClaims{"sub": visitor})
	return protocol.Message{Type: protocol.WebCall, Group: "echo", Audio: true, Visitor: token}
}

func (c *client) refused(t *testing.T, kind protocol.Type, code int, cause string) {
	t.Helper()
	if m := c.expect(t, kind); m.Code != code || !strings.Contains(m.Reason, cause) {
		t.Fatalf("got %s %d %q, want %d with %q", kind, m.Code, m.Reason, code, cause)
	}
}

func TestWhatAProxyRefuses(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	agent, err := echo.Listen("echo", host(11))
	must(t, err)
	t.Cleanup(func() { must(t, agent.Close()) })
	g := guarded{proxy: fmt.Sprintf("http://%s:8080/", host(1)), agent: agent.URI()}
	g.cluster = startCluster(t, host, "visitor_secret: "+visitorSecret+", visitor_calls: 1, visitor_rate: 0, rtp_ports: 20000-20003", false)
	g.addGroup(t, "echo", "--calls-per-agent 10 --agent "+g.agent)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"bad messages", g.badMessages},
		{"bad WebCalls", g.badWebCalls},
		{"a foreign origin", g.foreignOrigin},
		{"replayed tickets and tokens", g.replays},
		{"too many calls", g.tooManyCalls},
		{"idle sockets", g.idleSockets},
		{"calls leave nothing behind", g.manyCalls},
		{"an operator ends calls", g.operatorHangsUp},
	} {
		if !t.Run(step.name, step.run) {
			t.FailNow()
		}
		g.idle(t)
	}
}

func (g guarded) badMessages(t *testing.T) {
	c := connect(t, g.proxy)
	for _, tt := range []struct {
		xml  string
		code int
	}{
		{`<KeepAlive v="1"`, 400},
		{`<!DOCTYPE a [<!ENTITY b "c">]><KeepAlive v="1" seq="1"/>`, 400},
		{`<Dance v="1" seq="1"/>`, 501},
		{`<ACK v="1" seq="5" call="12345678"/>`, 481},
		{`<ACK v="1" seq="4" call="12345678"/>`, 400},
	} {
		c.write(t, tt.xml)
		c.refused(t, protocol.Error, tt.code, "")
	}
	_, err := io.WriteString(c, "70000\n"+strings.Repeat("x", 70000))
	must(t, err)
	c.refused(t, protocol.Error, 413, "")
}

func (g guarded) badWebCalls(t *testing.T) {
	token := func(secret string, lifetime time.Duration, claims jwt.MapClaims) func(*protocol.Message) {
		return func(m *protocol.Message) { m.Visitor = visitorToken(t, secret, lifetime, claims) }
	}
	const session = "v=0\r\no=- 1 1 IN IP4 0.0.0.0\r\ns=-\r\nt=0 0\r\n"
	const video = "m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=rtpmap:96 VP8/90000\r\n"
	for _, tt := range []struct {
		cause string
		code  int
		edit  func(*protocol.Message)
	}{
		{"token is missing", 401, func(m *protocol.Message) { m.Visitor = "" }},
		{"token is not valid", 401, token("guessed", time.Minute, jwt.MapClaims{})},
		{"token has expired", 401, token(visitorSecret, -time.Minute, jwt.MapClaims{})},
		{"more than 60 minutes", 401, token(visitorSecret, 24*time.Hour, jwt.MapClaims{})},
		{"for another group", 403, token(visitorSecret, 10*time.Minute, jwt.MapClaims{"group": "sales"})},
		{"ticket is not valid", 403, func(m *protocol.Message) { m.Ticket = visitorToken(t, "guessed", time.Minute, jwt.MapClaims{"g": 1}) }},
		{"no such group", 404, func(m *protocol.Message) { m.Group = "sales" }},
		{"no group offers", 404, func(m *protocol.Message) { m.Agent = g.agent }},
		{"no group offers", 404, func(m *protocol.Message) { m.Agent = "sip:+15550100@" + domain }},
		{"no audio", 488, func(m *protocol.Message) { m.SDP = session + video }},
		{"m-lines", 488, func(m *protocol.Message) { m.SDP = session + strings.Repeat(video, 100) }},
	} {
		c, m := connect(t, g.proxy), webCall(t, tt.cause)
		tt.edit(&m)
		c.send(t, m)
		c.refused(t, protocol.Reject, tt.code, tt.cause)
	}
}

func (g guarded) foreignOrigin(t *testing.T) {
	for _, base := range []string{g.url, g.proxy} {
		ws, _, err := websocket.Dial(t.Context(), base+"ws", &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {"https://other.test"}}})
		must(t, err)
		m := webCall(t, "foreign")
		m.Call = "12345678"
		must(t, ws.Write(t.Context(), websocket.MessageText, m.Append(nil)))
		_, b, err := ws.Read(t.Context())
		must(t, err)
		if m, _ := protocol.Parse(b); m.Type != protocol.Reject || m.Code != 403 || !strings.Contains(m.Reason, "https://other.test") {
			t.Errorf("%s answers %s", base, b)
		}
		_ = ws.CloseNow()
	}
}

// hangUp ends a call, and waits until the proxy has closed the connection.
func (c *client) hangUp(t *testing.T) {
	t.Helper()
	c.send(t, protocol.Message{Type: protocol.EndCall})
	_, err := io.Copy(io.Discard, c)
	must(t, err)
	must(t, c.Close())
}

func (g guarded) replays(t *testing.T) {
	m := webCall(t, "")
	m.Visitor = visitorToken(t, visitorSecret, 10*time.Minute, jwt.MapClaims{"jti": "once"})
	balancer := connect(t, g.url)
	balancer.send(t, m)
	redirect := balancer.expect(t, protocol.Redirect)
	m.Ticket = redirect.Ticket
	first := connect(t, redirect.URI)
	first.send(t, m)
	token := first.expect(t, protocol.OK).Token
	first.send(t, protocol.Message{Type: protocol.ACK})

	late, second := connect(t, redirect.URI), connect(t, redirect.URI)
	second.send(t, protocol.Message{Type: protocol.WebCall, Group: "echo", Audio: true, Resume: token + "x"})
	second.refused(t, protocol.Error, 403, "call token")
	second.send(t, protocol.Message{Type: protocol.WebCall, Group: "echo", Audio: true, Resume: token})
	second.confirm(t)
	first.refused(t, protocol.EndCall, 409, "another connection")
	late.send(t, protocol.Message{Type: protocol.WebCall, Group: "echo", Audio: true, Resume: token})
	late.refused(t, protocol.Error, 409, "a later connection")
	second.echoes(t, "still here")
	second.hangUp(t)

	c := connect(t, redirect.URI)
	c.send(t, protocol.Message{Type: protocol.WebCall, Group: "echo", Audio: true, Resume: token})
	c.refused(t, protocol.Error, 481, "has ended")
	c.send(t, m)
	c.refused(t, protocol.Reject, 403, "the ticket") // used, or by now expired
	c, m.Ticket = connect(t, redirect.URI), ""
	c.send(t, m)
	c.refused(t, protocol.Reject, 401, "used already")
}

func (g guarded) tooManyCalls(t *testing.T) {
	dial := func(visitor string) *client {
		c := connect(t, g.proxy)
		c.send(t, webCall(t, visitor))
		return c
	}
	first := dial("a")
	first.confirm(t)
	dial("a").refused(t, protocol.Reject, 429, "at a time")
	second := dial("b")
	second.confirm(t)
	dial("c").refused(t, protocol.Reject, 503, "no free media port")
	first.hangUp(t)
	second.hangUp(t)
	g.idle(t)
	again := dial("a")
	again.confirm(t)
	again.hangUp(t)
}

func (g guarded) operatorHangsUp(t *testing.T) {
	first, second := connect(t, g.proxy), connect(t, g.proxy)
	for i, c := range []*client{first, second} {
		c.send(t, webCall(t, fmt.Sprint("operator", i)))
		c.confirm(t)
	}
	status, err := g.admin.WebCalls(t.Context())
	must(t, err)
	g.run(t, "webcall hangup "+status.Calls[0].CallID)
	first.refused(t, protocol.EndCall, 200, "the operator")
	third := connect(t, g.proxy)
	third.send(t, webCall(t, "operator2"))
	third.confirm(t)
	status, err = g.admin.WebCalls(t.Context())
	must(t, err)
	g.run(t, "call hangup "+status.Calls[len(status.Calls)-1].CallID)
	third.refused(t, protocol.EndCall, 200, "")
	second.echoes(t, "still here")
	if _, err := g.admin.EndWebCall(t.Context(), "nothing"); err == nil || !strings.Contains(err.Error(), "no web call") {
		t.Errorf("an unknown Call-ID: got %v", err)
	}

	// While the call moves, no proxy may answer as if there were none.
	_, node := g.server(t)
	must(t, syscall.Kill(node.Processes("worker")[0], syscall.SIGKILL))
	for hang := time.Now().Add(soak.HangTimeout); ; {
		ended, err := g.admin.EndWebCall(t.Context(), api.AllWebCalls)
		must(t, err)
		if len(ended.Calls) == 1 {
			break
		}
		if ended.Silent == 0 || time.Now().After(hang) {
			t.Fatalf("the call was not found: %+v", ended)
		}
	}
}

func (c cluster) descriptors(t *testing.T) int {
	t.Helper()
	all, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", c.Node("n1").Processes("worker")[0]))
	must(t, err)
	return len(all)
}

// echoes checks that a call's chat comes back.
func (c *client) echoes(t *testing.T, text string) {
	t.Helper()
	c.send(t, protocol.Message{Type: protocol.Text, ID: "1", Text: text})
	for c.expect(t, protocol.Text).Text != text { // the greeting
	}
}

// idleSockets keeps 10,000 of them open in the soak.
func (g guarded) idleSockets(t *testing.T) {
	before := connect(t, g.proxy)
	before.send(t, webCall(t, "before"))
	before.confirm(t)
	sockets := 2500
	if soak.Enabled {
		sockets = 10_000
	}
	for range sockets {
		c, err := net.Dial("tcp", before.RemoteAddr().String())
		must(t, err)
		defer func() { _ = c.Close() }()
	}
	after := connect(t, g.proxy)
	after.send(t, webCall(t, "after"))
	after.confirm(t)
	if n := g.descriptors(t); n > 2200 {
		t.Errorf("the proxy has %d descriptors", n)
	}
	for _, c := range []*client{before, after} {
		c.echoes(t, "still <there> & 在吗?")
		c.hangUp(t)
	}
}

func (g guarded) manyCalls(t *testing.T) {
	for i := range 100 {
		c := connect(t, g.proxy)
		c.send(t, webCall(t, fmt.Sprint(i)))
		c.confirm(t)
		c.hangUp(t)
	}
	g.descriptorsAreClosed(t)
}

func (c cluster) descriptorsAreClosed(t *testing.T) {
	t.Helper()
	eventually.Holds(t, soak.HangTimeout, "the calls' descriptors are closed", func() error {
		if n := c.descriptors(t); n > 56+4*udp.Processors() { // a media loop keeps four
			return fmt.Errorf("%d are open", n)
		}
		return nil
	})
}
