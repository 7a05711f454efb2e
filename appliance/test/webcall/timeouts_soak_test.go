//go:build soak

package webcall

import (
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/media/webcall/protocol"
)

// TestTimeouts waits out the timeouts of docs/reference/webcall-protocol.md. Its cases run at the
// same time whatever -parallel says, since they only wait.
func TestTimeouts(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	var cases sync.WaitGroup
	defer cases.Wait()
	for i, tt := range []struct {
		name, agent string
		run         func(*testing.T, *client, *phone)
	}{
		{"without the page's ACK the agent gets ACK and BYE after 10 s", "alice", noACK},
		{"a page that does not resume is given up after 30 s", "bob", noResume},
		{"a silent page is given up after 60 s", "carol", silentPage},
		{"keep-alives keep a call beyond 60 s", "dave", keptAlive},
	} {
		cases.Go(func() {
			t.Run(tt.name, func(t *testing.T) {
				p := startProxy(t, host(1+i)) // one would admit only three calls of a visitor
				agent := startPhone(t, tt.agent, host(11+i), 1000, "", "answermode=auto")
				p.addGroup(t, tt.agent, "", agent.uri)
				tt.run(t, p.dial(t, tt.agent), agent)
			})
		})
	}
}

// closedAfter checks that the phone gets a BYE a timeout after since.
func (p *phone) closedAfter(t *testing.T, since time.Time, timeout time.Duration) {
	t.Helper()
	p.Expect(t, `"type":"CALL_CLOSED".*"param":"Connection reset by peer"`) // baresip's words for a BYE
	if took := time.Since(since); took < timeout-time.Second || took > timeout+2*time.Second {
		t.Errorf("the call ended after %v, want %v", took, timeout)
	}
}

func noACK(t *testing.T, c *client, agent *phone) {
	c.expect(t, protocol.OK)
	since := time.Now()
	agent.event(t, "CALL_ESTABLISHED") // by the ACK
	if took := time.Since(since); took < 9*time.Second {
		t.Errorf("the agent got its ACK after %v", took)
	}
	agent.closedAfter(t, since, 10*time.Second)
	c.refused(t, protocol.EndCall, 408, "did not confirm")
}

func noResume(t *testing.T, c *client, agent *phone) {
	c.confirm(t)
	agent.event(t, "CALL_ESTABLISHED")
	must(t, c.Close())
	agent.closedAfter(t, time.Now(), 30*time.Second)
}

func silentPage(t *testing.T, c *client, agent *phone) {
	c.confirm(t)
	since := time.Now()
	for time.Since(since) < 50*time.Second { // one wait of a minute would count as a hang
		c.expect(t, protocol.Media)
	}
	c.refused(t, protocol.EndCall, 408, "silent")
	agent.closedAfter(t, since, time.Minute)
}

func keptAlive(t *testing.T, c *client, agent *phone) {
	c.confirm(t)
	for range 5 {
		for since := time.Now(); time.Since(since) < 13*time.Second; {
			c.expect(t, protocol.Media)
		}
		c.send(t, protocol.Message{Type: protocol.KeepAlive})
		c.expect(t, protocol.KeepAlive)
	}
	if agent.Count("CALL_CLOSED") > 0 {
		t.Error("the agent's call has ended")
	}
	c.hangUp(t)
	agent.event(t, "CALL_CLOSED")
}
