//go:build soak

package release

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// TestAnUpgradeThatSkipsAReleaseIsRefused wants each refusal to name the release in between.
func TestAnUpgradeThatSkipsAReleaseIsRefused(t *testing.T) {
	old, today := build(t, refusedRelease), build(t, workingTree)

	t.Run("in a cluster", func(t *testing.T) {
		advice := "upgrade by way of " + versionOf(t, previousRelease)
		u := newUpgrade(t, localSpec(clusterDomain, 3), refusedRelease)
		check(t, u.cluster.Start())
		u.waitUntilHome()
		n := u.cluster.Nodes[0]
		u.installToday(n)
		if err := u.command(n, "cluster upgrade --yes"); !strings.Contains(fmt.Sprint(err), advice) {
			t.Errorf("cluster upgrade: got %v, want %q", err, advice)
		}
		u.waitUntilHome() // so no node has stopped

		check(t, errors.Join(n.Stop(), n.Start()))
		for _, peer := range u.cluster.Nodes[1:] {
			wantLogLine(t, n.LogFile(), "node "+peer.Name+" is refused", advice)
		}
		u.waitFor("the upgraded node has no quorum", n, func(s api.Status) bool { return !s.Quorum })

		for _, peer := range u.cluster.Nodes[1:] {
			u.install(peer, today)
			check(t, errors.Join(peer.Stop(), peer.Start()))
		}
		check(t, u.cluster.WaitReady(hangContext(t)))
		_, err := u.join(localSpec(clusterDomain, 4).Nodes[3], old)
		if line := fmt.Sprint(err); !strings.Contains(line, advice) || strings.Contains(line, "\n") {
			t.Errorf("the join ended with %q, want one line with %q", line, advice)
		}
		if s, err := n.Admin.Status(hangContext(t)); len(s.Nodes) != 3 {
			t.Errorf("after the refused join: got the nodes %+v, %v; want three", s.Nodes, err)
		}
	})

	t.Run("in a ring", func(t *testing.T) {
		advice := "upgrade every PN to " + versionOf(t, previousRelease) + " first"
		ring := startRing(t, old, 2)
		added := &localring.PN{Binary: today, Flags: []string{"--address", "127.0.0.3"}}
		added.Dir = e2e.Dir(t)
		t.Cleanup(func() { localring.Kill(added) })
		if err := added.Join(hangContext(t), ring[0]); !strings.Contains(fmt.Sprint(err), advice) {
			t.Errorf("pn join: got %v, want %q", err, advice)
		}

		check(t, ring[1].Stop())
		ring[1].Binary = today
		t.Logf("pn run: %v", ring[1].Run()) // it serves alone if it had stored its peers, and else exits
		wantLogLine(t, ring[1].LogFile(), localhost.String(), advice)
	})
}

// wantLogLine waits for a line that has both texts.
func wantLogLine(t *testing.T, file, subject, advice string) {
	t.Helper()
	checkSoon(t, file, func() error {
		log := readFile(t, file)
		for line := range strings.Lines(log) {
			if strings.Contains(line, subject) && strings.Contains(line, advice) {
				return nil
			}
		}
		return fmt.Errorf("no line has %q and %q:\n%s", subject, advice, log)
	})
}
