//go:build integration || soak

package join

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/packaging/eventually"
)

func awaitWhole(t *testing.T, n *localcluster.Node) {
	t.Helper()
	eventually.NoError(t, time.Minute, func() error {
		workers, err := n.Admin.Workers(t.Context())
		return errors.Join(err, crowd.Whole(workers))
	})
}

func TestOneOfTwoMachinesTakesOverAndTheOtherRejoins(t *testing.T) {
	t.Parallel()
	c, _ := grown(t, "controller")
	n1, n2 := c.Nodes[0], c.Nodes[1]
	_, err := n1.Admin.ImportSubscribers(t.Context(), crowd.Config{Domain: "ims.test", Users: []string{"alice"}, Password: "a long password"}.Subscribers())
	must(t, err)
	says(t, does(t, n1, "voicemail", "set", "alice", "--keep-days", "77"), "added the voicemail workers v1 on n1 and v2 on n2")
	awaitWhole(t, n2)
	_, err = run(t, n2, "cluster", "takeover", "--yes")
	says(t, err, "node n1 is up")
	says(t, does(t, n2, "recover"), "nothing to recover")

	n1.Kill()
	_, err = run(t, n1, "cluster", "rejoin", "--yes")
	says(t, err, "has not heard of a takeover")
	whenLed(t, n2, "cluster", "takeover", "--dry-run")
	_, err = run(t, n1, "recover", "--yes")
	says(t, err, "start it with")
	_, err = run(t, n2, "recover", "--yes")
	says(t, err, "give --off n1")
	says(t, does(t, n2, "recover", "--yes", "--off", "n1"), "Result: done")
	says(t, does(t, n2, "audit"), "make n2 the only voter")
	n2.Kill()
	must(t, n2.Start())
	whenLed(t, n2, "settings", "set", "dial.max_calls", "77")
	whenLed(t, n2, "voicemail", "show", "alice")
	says(t, does(t, n2, "voicemail", "show", "alice"), "Keep days  77")

	must(t, n1.Start())
	select {
	case <-n1.Done():
	case <-time.After(time.Minute):
		t.Fatal("n1 keeps running with its old state")
	}
	_, err = run(t, n1, "status")
	says(t, err, "the other node has taken over")
	_, err = run(t, n1, "check")
	says(t, err, "run 'bellwether recover' here")
	says(t, does(t, n1, "recover", "--dry-run", "--json"), `"action": "rejoin"`)
	does(t, n1, "recover", "--yes")
	if aside, _ := filepath.Glob(filepath.Join(n1.DataDir(), "*.before-rejoin-*")); len(aside) != 2 {
		t.Errorf("got %v set aside, want raft and store", aside)
	}
	must(t, n1.Start())
	awaitWhole(t, n2)

	whenLed(t, n2, "node", "drain", "n2", "--yes")
	n2.Kill()
	whenLed(t, n1, "settings", "set", "ha.wait_for_all", "off")
	says(t, does(t, n1, "voicemail", "show", "alice"), "Keep days  77")
	says(t, does(t, n1, "subscriber", "remove", "alice"), "is set aside until its retention ends")
	says(t, does(t, n1, "voicemail", "list"), "sip:alice@ims.test~")
}
