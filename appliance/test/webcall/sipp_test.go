//go:build integration || soak

package webcall

import (
	"bytes"
	"net"
	"net/netip"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/sipp"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/soak"
)

// sippAgent is an agent that plays a scenario of testdata for one call, and echoes RTP.
type sippAgent struct {
	*sipp.Run
	uri string
}

func startSipp(t *testing.T, scenario string, addr netip.Addr, args ...string) sippAgent {
	t.Helper()
	ip := addr.String()
	r := sipp.Start(t, process.Options{Name: scenario, Session: true}, nil, append([]string{
		"-sf", "testdata/" + scenario + ".xml", "-m", "1",
		"-i", ip, "-p", "5060", "-bind_local", "-ci", ip, "-mi", ip, "-rtp_echo", "-trace_logs", "-log_file", "/dev/stdout",
	}, args...)...)
	r.AwaitSocket(t, soak.HangTimeout, netip.AddrPortFrom(addr, 5060), "udp")
	return sippAgent{r, "sip:" + scenario + "@" + ip}
}

// dial calls a group, with audio in frames.
func (p proxy) dial(t *testing.T, group string) *client {
	t.Helper()
	c := connect(t, p.URL)
	c.send(t, protocol.Message{Type: protocol.WebCall, Group: group, Audio: true})
	return c
}

// answeredBy confirms the OK of an agent, and returns the call's token.
func (c *client) answeredBy(t *testing.T, agent string) string {
	t.Helper()
	ok := c.expect(t, protocol.OK)
	if ok.Agent != agent {
		t.Fatalf("%s has answered, want %s", ok.Agent, agent)
	}
	c.send(t, protocol.Message{Type: protocol.ACK})
	return ok.Token
}

// hearsEcho sends a frame of one octet, and checks that it is the next to arrive.
func (c *client) hearsEcho(t *testing.T, octet byte) {
	t.Helper()
	payload := bytes.Repeat([]byte{octet}, 160)
	c.send(t, protocol.Message{Type: protocol.Media, Frame: &protocol.Frame{Kind: "audio", TS: 160 * c.seq, Payload: payload}})
	if m := c.expect(t, protocol.Media); m.Frame == nil || !bytes.Equal(m.Frame.Payload, payload) {
		t.Fatalf("got %s, want the echo of %#x", m.Append(nil), octet)
	}
}

// awkward is a proxy whose agents are scenarios of sipp.
type awkward struct {
	proxy
	host func(int) netip.Addr
}

//test:soak
func TestAwkwardAgents(t *testing.T) {
	t.Parallel()
	a := awkward{host: loopback.Network()}
	a.proxy = startProxy(t, a.host(1))
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"one who never answers is cancelled, and the next is called", a.noAnswer},
		{"a 200 after the CANCEL gets ACK and BYE", a.lateAnswer},
		{"a 302 is followed", a.redirect},
		{"re-INVITEs that cross get 491, and the call goes on", a.glare},
		{"RTP from another address is not forwarded", a.strayRTP},
	} {
		if !t.Run(step.name, step.run) {
			t.FailNow()
		}
		a.idle(t)
	}
}

func (a awkward) noAnswer(t *testing.T) {
	first, second := startSipp(t, "no_answer", a.host(11)), startSipp(t, "answer", a.host(12))
	a.addGroup(t, "hunt", "--ring 2s", first.uri, second.uri)
	c := a.dial(t, "hunt")
	c.answeredBy(t, "answer")
	first.Succeeds(t)
	c.hearsEcho(t, 1)
	c.hangUp(t)
	second.Succeeds(t)
}

func (a awkward) lateAnswer(t *testing.T) {
	agent := startSipp(t, "late_answer", a.host(13))
	a.addGroup(t, "late", "", agent.uri)
	c := a.dial(t, "late")
	for c.expect(t, protocol.Wait).Code != 180 { // it may be queued first
	}
	c.hangUp(t)
	agent.Succeeds(t)
}

func (a awkward) redirect(t *testing.T) {
	target := startSipp(t, "answer", a.host(14))
	agent := startSipp(t, "redirect", a.host(15), "-key", "target", target.uri)
	a.addGroup(t, "moved", "", agent.uri)
	c := a.dial(t, "moved")
	c.confirm(t)
	agent.Succeeds(t)
	c.hearsEcho(t, 1)
	c.hangUp(t)
	target.Succeeds(t)
}

// The proxy sends its re-INVITE because a call without sound is resumed with sound.
func (a awkward) glare(t *testing.T) {
	agent := startSipp(t, "glare", a.host(16))
	a.addGroup(t, "glare", "", agent.uri)
	text := connect(t, a.URL)
	text.send(t, protocol.Message{Type: protocol.WebCall, Group: "glare", Chat: true})
	token := text.answeredBy(t, "glare")
	agent.Expect(t, "the chat is introduced")
	c := connect(t, a.URL)
	c.call = text.call
	c.send(t, protocol.Message{Type: protocol.WebCall, Group: "glare", Audio: true, Resume: token})
	c.confirm(t)
	agent.Expect(t, "both offers are answered")
	c.hearsEcho(t, 1)
	c.hangUp(t)
	agent.Succeeds(t)
}

// The stray packets reach the proxy's socket before the echo: once before the agent has
// sent anything, and once after.
func (a awkward) strayRTP(t *testing.T) {
	agent := startSipp(t, "answer", a.host(17))
	a.addGroup(t, "stray", "", agent.uri)
	c := a.dial(t, "stray")
	c.confirm(t)
	port := agent.Expect(t, `offered m=audio (\d+) `)[1]
	dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: a.host(18).AsSlice()}}
	stranger, err := dialer.Dial("udp", net.JoinHostPort(a.host(1).String(), port))
	must(t, err)
	defer func() { must(t, stranger.Close()) }()
	var seq byte
	for round := range byte(2) {
		for range 5 {
			seq++
			header := []byte{0x80, 0, 0, seq, 0, 0, seq, 0, 1, 2, 3, 4} // PCMU
			_, err := stranger.Write(append(header, bytes.Repeat([]byte{0x55}, 160)...))
			must(t, err)
		}
		c.hearsEcho(t, round)
	}
	c.hangUp(t)
	agent.Succeeds(t)
}
