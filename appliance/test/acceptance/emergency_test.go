//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/packaging/eventually"
)

// Two calls in a row find no trunk. A third one rings at a trunk, which then refuses it.
func TestEachEmergencyCallReachesTheAlarmTargets(t *testing.T) {
	t.Parallel()
	var in inbox
	lines := in.listens(t)
	c := start(t, usual, func(s *localcluster.Spec) {
		for i := range s.Nodes {
			s.Nodes[i].Setup = lines
		}
	})
	operate := func(words string) string {
		return does(t, "", append([]string{"-c", c.Nodes[0].ConfigFile()}, strings.Fields(words)...)...)
	}
	if out := operate("settings set dial.country US"); !strings.Contains(out, "emergency numbers: 112, 911;") {
		t.Errorf("setting the country prints %q", out)
	}
	caller, _ := pairOf(t, c, "sos", "udp")
	told := func(calls int, result string) {
		t.Helper()
		eventually.Empty(t, time.Minute, func() string {
			in.mu.Lock()
			defer in.mu.Unlock()
			keys := map[string]bool{}
			for _, m := range in.posted {
				if text := m.Alarm.Text; strings.Contains(text, caller.uri()) && strings.Contains(text, result) && strings.Contains(strings.Join(in.logged, "\n"), m.Alarm.Key) {
					keys[m.Alarm.Key] = true
				}
			}
			if len(keys) != calls {
				return fmt.Sprintf("want %d calls with %q in %+v and %q", calls, result, in.posted, in.logged)
			}
			return ""
		})
	}
	for range 2 {
		caller.refused(caller.call("INVITE", "sip:1911@"+domain), 380)
	}
	told(2, "failed with 380")

	server := netip.AddrPortFrom(freshNet()(1), 5060)
	operate("trunk add acme --transport udp --probe 0 --server " + server.String())
	operate("route add 9 --strip 1 --trunk acme")
	if out := operate("check"); !strings.Contains(out, "leave by trunk acme") || !strings.Contains(out, "no number to call back") {
		t.Errorf("check prints %q", out)
	}
	var border netip.AddrPort
	eventually.Empty(t, time.Minute, func() string {
		trunk, err := c.Nodes[0].Admin.Trunk(within(t, time.Minute), "acme")
		for _, n := range c.Nodes {
			if border = n.P(); trunk.State == "up" && strings.Contains(strings.Join(trunk.Addresses, " "), border.String()) {
				return ""
			}
		}
		return fmt.Sprint(trunk, err)
	})
	provider := newWireAt(t, server, border).listen(t)
	invite, ringing := caller.call("INVITE", "sip:9911@"+domain), provider.requested("INVITE")
	provider.answer(ringing, 180)
	told(1, "not answered yet")
	provider.answer(ringing, 486)
	provider.answer(provider.requested("INVITE"), 486) // to 112
	caller.refused(invite, 486)
	told(1, "failed with 486 Busy Here over trunk acme")

	eventually.Empty(t, time.Minute, func() string {
		if out := operate("cdr list --json"); strings.Count(out, `"emergency": true`) != 3 {
			return "the call records are " + out
		}
		return ""
	})
	logged := 0
	for _, n := range c.Nodes {
		log, err := os.ReadFile(n.LogFile())
		if err != nil {
			t.Fatal(err)
		}
		logged += strings.Count(string(log), `"emergency call"`)
	}
	if logged != 4 {
		t.Errorf("%d log lines, want one for each result and one for the call that rang", logged)
	}
}
