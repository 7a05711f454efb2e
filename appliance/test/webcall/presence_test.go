//go:build integration || soak

package webcall

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/webcall/protocol"
)

// One Kamailio is the PBX, and another its presence server. That one grants short
// subscriptions, since only a refresh shows that it is gone. Without the PBX a call
// is refused.
//
//test:soak
func TestAgentsAreCalledWhileThePresenceServerIsDown(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	pbx := host(10).String()
	kamailio := startKamailio(t, host(10), "-A", fmt.Sprintf(`PRESENCE_SERVER="sip:%s"`, host(9)))
	server := startKamailio(t, host(9), "-A", "MAX_EXPIRES=4")
	p := startProxy(t, host(1), "--server", pbx, "--user", "web", "--password", e2e.Password)
	alice := startPhone(t, "alice", host(11), 1000, pbx, "answermode=auto") // publishes nothing
	p.addGroup(t, "online", "--presence", alice.uri)
	is := func(presence string) {
		t.Helper()
		p.status(t, "alice is "+presence, func(s api.WebCallStatus) bool {
			return slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return a.URI == alice.uri && a.Presence == presence })
		})
	}
	is("closed")
	p.pagesSee(t, "online", "away")
	p.dial(t, "online").refused(t, protocol.Reject, 480, "no agent is available")

	server.Kill()
	is("unknown")
	p.pagesSee(t, "online", "available")
	c := p.dial(t, "online")
	c.answeredBy(t, "alice")
	c.hangUp(t)
	alice.event(t, "CALL_CLOSED")

	startKamailio(t, host(9))
	is("closed")
	p.dial(t, "online").refused(t, protocol.Reject, 480, "no agent is available")

	kamailio.Kill()
	p.addGroup(t, "any", "--ring 1s", alice.uri)
	p.dial(t, "any").refused(t, protocol.Reject, 503, "Service Unavailable")
}
