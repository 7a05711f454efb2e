//go:build integration || soak

package diameter

import (
	"strings"
	"testing"
)

//test:soak
func TestTheHSSDeregistersAUserOfAnotherCore(t *testing.T) {
	ctx := t.Context()
	home := startCluster(t, "host: hss.ims.test, listen: 10.77.9.10:3868, peers: [{host: core.ims.test, role: cscf, accept: 10.77.0.0/16}]", "10.77.9.10")
	provision(t, home, "dave")
	hss := home.Nodes[0]
	core := startCluster(t, "host: core.ims.test, peers: [{host: hss.ims.test, role: hss, connect: 10.77.9.10}]", "10.77.9.1").Nodes[0]
	awaitPeers(t, core, 1)
	dave := newPhone(t, "dave", core.P())
	for flag, reason := range map[string]string{"": "0", " --reregister": "2"} {
		must(t, dave.Register(ctx))
		wantOutput(t, hss, "user show dave", "Outside S-CSCF sip:core.ims.test")
		wantOutput(t, hss, "user deregister dave"+flag, "is de-registered at the outside S-CSCF sip:core.ims.test")
		wantOutput(t, hss, "call trace --user dave --messages", "Reason-Code: "+reason)
		if u, err := core.Admin.User(ctx, uri("dave")); err == nil {
			t.Fatalf("the core still has %+v", u)
		}
		wantOutput(t, hss, "user deregister dave", "was not registered")
	}

	t.Log("the core is lost")
	must(t, dave.Register(ctx))
	core.Kill()
	if _, err := hss.Admin.Deregister(ctx, "dave", false); err == nil || !strings.Contains(err.Error(), "may still be registered") {
		t.Errorf("got %v, want an unconfirmed de-registration", err)
	}
	wantOutput(t, hss, "user show dave", "Outside S-CSCF sip:core.ims.test")
}
