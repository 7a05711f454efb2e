//go:build interop

package diameter

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/pcrf"
	"bellwether/cscf/hss/aka"
	"bellwether/packaging/eventually"
)

func TestPCRFInstallsAndRemovesRules(t *testing.T) {
	check := capture(t, "10.77.6.0/24")
	c := startCluster(t, "host: ims.test, peers: [{host: "+pcrf.Host+", role: pcrf, connect: 10.77.6.9}]", "10.77.6.1")
	gateway, n := pcrf.Start(t, e2e.Dir(t), netip.MustParseAddr("10.77.6.9"), "n1.ims.test"), c.Nodes[0]
	awaitPeers(t, n, 1)
	wantOutput(t, n, "hss peers", pcrf.Host+" pcrf up n1", "n1.ims.test")

	addr := netip.MustParseAddr("10.77.6.100")
	handset := func(user, imsi string, cfg phone.Config) *phone.Phone {
		if addr = addr.Next(); imsi != "" {
			gateway.Attach(imsi, addr)
		}
		provision(t, c, user)
		cfg.AOR, cfg.Domain, cfg.Proxy, cfg.LocalIP, cfg.SIM = uri(user), domain, n.P(), addr, aka.NewSIM(simKey, simKey)
		p, err := phone.New(cfg)
		must(t, err)
		t.Cleanup(p.Close)
		must(t, p.Register(t.Context()))
		return p
	}
	// awaitRules waits for rules that have been installed or updated that often; with 0, for their removal.
	awaitRules := func(installs int, phones ...*phone.Phone) {
		t.Helper()
		for _, p := range phones {
			eventually.NoError(t, timeout, func() error {
				rule := gateway.Rule(p.Addr().Addr())
				if rule.Installs != installs || installs > 0 && (rule.QCI != 1 || !strings.Contains(fmt.Sprint(rule.Flows), p.Addr().Addr().String())) {
					return fmt.Errorf("%v has the rule %+v, want one of %d installs", p.Addr(), rule, installs)
				}
				return nil
			})
		}
	}
	talks, results := make(chan *phone.Talk, 1), make(chan phone.Result, 1)
	dial := func(from *phone.Phone, user string, cancel chan struct{}) {
		go func() {
			r, _ := from.Call(t.Context(), uri(user), phone.CallOptions{Cancel: cancel, OnTalk: func(talk *phone.Talk) { talks <- talk }})
			results <- r
		}()
	}
	a, b := handset("sim-a", pcrf.WithVoice, phone.Config{}), handset("sim-b", pcrf.WithVoice, phone.Config{})

	t.Log("a call with a hold")
	dial(a, "sim-b", nil)
	awaitRules(1, a, b)
	talk := <-talks
	must(t, talk.Hold(t.Context()))
	awaitRules(2, a, b)
	must(t, talk.Resume(t.Context()))
	awaitRules(3, a, b)
	talk.HangUp()
	awaitRules(0, a, b)
	first := <-results

	t.Log("a call that is cancelled")
	ringing, cancel := handset("sim-c", pcrf.WithVoice, phone.Config{Mode: phone.NoAnswer, EarlyAnswer: true}), make(chan struct{})
	dial(a, "sim-c", cancel)
	awaitRules(1, a, ringing)
	close(cancel)
	awaitRules(0, a, ringing)
	<-results
	wantOutput(t, n, "call trace "+first.CallID, "PCRF", "AAR", "AAA 2001", "STR", "STA 2001")

	t.Log("refusals")
	for user, tt := range map[string]struct{ imsi, cause string }{"sim-d": {pcrf.WithoutVoice, "no PCC rule for QCI 1"}, "sim-e": {"", "(5065)"}} {
		dial(handset(user, tt.imsi, phone.Config{}), "sim-b", nil)
		awaitRules(1, b)
		eventually.NoError(t, timeout, func() error {
			if status, err := n.Admin.Status(t.Context()); !strings.Contains(fmt.Sprint(status.Alarms), user) {
				return fmt.Errorf("the alarms are %v: %v", status.Alarms, err)
			}
			return nil
		})
		wantOutput(t, n, "user show "+user, tt.cause)
		(<-talks).HangUp()
		awaitRules(0, b)
		<-results
	}

	t.Log("a phone detaches in a call")
	dial(a, "sim-b", nil)
	awaitRules(1, a, b)
	gateway.Detach(pcrf.WithVoice, b.Addr().Addr())
	awaitRules(0, a)
	wantOutput(t, n, "call trace "+(<-results).CallID, "ASR", "ASA 2001", "BYE")
	check("265", "274", "275")
}
