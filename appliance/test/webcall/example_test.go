//go:build integration || soak

package webcall

import (
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// The node begins as the wizard leaves it, with an agent who has no phone.
func TestAVisitorReachesTheExamplesAgent(t *testing.T) {
	t.Parallel()
	const apply = "config apply --yes ../../../packaging/examples/webcalls/webcalls.yaml"
	host, browser := loopback.Network(), startBrowser(t)
	pbx := host(10).String()
	startKamailio(t, host(10))
	agent := startPhone(t, "1002", host(11), 1000, pbx, "pubint=600")
	p := runServe(t, e2e.Password, "--address", host(1).String(), "--server", pbx, "--user", "web", "--agent", "1001", "--presence", "--origin", browser.site.URL)

	if out := p.run(t, apply); !strings.Contains(out, "1 added, 1 changed, 0 removed") {
		t.Errorf("the first apply prints\n%s", out)
	}
	if out := p.run(t, apply); !strings.HasPrefix(out, "no changes") {
		t.Errorf("the second apply prints\n%s", out)
	}
	agent.Send(t, "presence_online", "")
	p.status(t, "the agent is available", func(s api.WebCallStatus) bool {
		return slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return a.URI == agent.uri && a.Presence == "open" })
	})
	visitor := browser.open(t, p.URL)
	visitor.press(t, "call")
	agent.answer(t)
	talk(t, visitor, agent)
}
