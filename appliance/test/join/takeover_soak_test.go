//go:build soak

package join

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
)

func rejoin(t *testing.T, n *localcluster.Node) {
	t.Helper()
	must(t, n.Start())
	select {
	case <-n.Done():
	case <-time.After(time.Minute):
		t.Fatalf("%s keeps running with its old state", n.Name)
	}
	does(t, n, "cluster", "rejoin", "--yes")
	must(t, n.Start())
}

func TestAnInterruptedTakeoverCanBeRepeatedAfterTheRejoin(t *testing.T) {
	t.Parallel()
	c, _ := grown(t, "controller")
	n1, n2 := c.Nodes[0], c.Nodes[1]
	whenLed(t, n1, "settings", "set", "dial.max_calls", "77")
	awaitWhole(t, n2)
	n1.Kill()
	n2.Kill()

	// n2 has recorded the new history, and nothing in its log.
	file := filepath.Join(n2.DataDir(), "raft", "member.json")
	text, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, fmt.Appendf(bytes.TrimRight(text, "}\n"), `,"history":%d,"fenced":"n1"}`, time.Now().UnixMilli()), 0o600))
	must(t, n2.Start())
	rejoin(t, n1)
	whenLed(t, n2, "cluster", "takeover", "--yes")
	awaitWhole(t, n1)
	says(t, does(t, n1, "settings", "list"), "77")
}

func TestANodeWithAFullDiskTakesOver(t *testing.T) {
	t.Parallel()
	c, _ := grown(t, "controller")
	n1, n2 := c.Nodes[0], c.Nodes[1]
	dir := n2.DataDir()
	must(t, errors.Join(n2.Stop(), os.Rename(dir, dir+".disk"), os.Mkdir(dir, 0o700), syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=200m")))
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	must(t, errors.Join(exec.Command("cp", "-a", dir+".disk/.", dir).Run(), n2.Start()))
	awaitWhole(t, n2)

	n1.Kill()
	filler := filepath.Join(dir, "filler")
	says(t, os.WriteFile(filler, make([]byte, 200<<20), 0o600), "no space left")
	whenLed(t, n2, "cluster", "takeover", "--dry-run")
	says(t, does(t, n2, "cluster", "takeover", "--yes"), "Result: done")
	must(t, os.Remove(filler))
	rejoin(t, n1)
	awaitWhole(t, n1)
}
