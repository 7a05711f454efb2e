//go:build soak

package chaos

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// TestAClockThatIsAYearAheadTakesNobodyForDown starts a node by whose clock every certificate has expired.
func TestAClockThatIsAYearAheadTakesNobodyForDown(t *testing.T) {
	s := openSite(t, siteOptions{nodes: 3})
	n1 := s.Nodes[0]
	n1.Binary = startsWrong(t, 10*fortyDays)
	atN1 := func(args ...string) string {
		args = slices.Concat(s.hosts[0].Prefix(), []string{n1.Binary, "-c", n1.ConfigFile()}, args)
		out, _ := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput() // the text is judged
		return strings.Join(strings.Fields(string(out)), " ")
	}
	wantRecover := func(want string) {
		t.Helper()
		if said := atN1("recover", "--dry-run"); !strings.Contains(said, want) || strings.Contains(said, " down") {
			t.Errorf("recover says %q, want %q, and nobody down", said, want)
		}
	}
	wantAlarm := func(n *localcluster.Node, code, text string) {
		t.Helper()
		eventually.NoError(t, callTimeout, func() error {
			st, err := s.status(n)
			if err == nil && !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Code == code && strings.Contains(a.Text, text) }) {
				return fmt.Errorf("%s has the alarms %+v, want %s with %q", n.Name, st.Alarms, code, text)
			}
			return err
		})
	}
	certificate := func() pki.Certificate {
		c, err := pki.ReadNode(identity.Dir(n1.DataDir()))
		s.must(err)
		return c
	}

	before := certificate()
	s.must(n1.Stop())
	wantRecover("the cluster has a leader")
	s.must(n1.Start())
	for _, n := range s.Nodes {
		wantAlarm(n, "clock_skew:n1", "400 days ahead")
	}
	s.restore()
	s.wantRootAlarms("clock_skew:n1")
	wantRecover("the cluster has a leader")
	alice, bob := s.startSoftphone(0, n1), s.startSoftphone(1, s.Nodes[1])
	alice.Send(t, "dial", bob.user)
	alice.talksWith(bob)
	alice.hangUp(bob)
	if after := certificate(); after != before {
		t.Errorf("the wrong clock has renewed the certificate until %v", after.NotAfter.Format(time.DateOnly))
	}

	// An operator renews it by the wrong clock, which the node then believes.
	s.must(n1.Stop())
	if said := atN1("cluster", "renew"); certificate() == before {
		t.Fatalf("cluster renew says %q", said)
	}
	wantRecover("a clock is wrong")
	s.must(n1.Start())
	wantAlarm(n1, "node_down:n2", "node n2 answers, but its certificate")
	wantAlarm(s.Nodes[1], "node_down:n1", "node n1 answers, but refuses the certificate")
	wantRecover("a clock is wrong")
}
