//go:build integration || soak

package chaos

import (
	"os"
	"regexp"
	"testing"

	"bellwether/appliance/lab/localcluster"
)

var served = regexp.MustCompile(`msg="group served" node=(\S+) .*\bgroup=(\d+) .*\bepoch=(\d+)`)

// oneServer reads in the logs of all nodes who served which group, and in which
// epoch: in each there was one. What a lower epoch sends is refused, so nobody
// was ever served by two.
func oneServer(t testing.TB, nodes []*localcluster.Node) {
	t.Helper()
	type term struct{ group, epoch string }
	by := map[term]string{}
	for _, n := range nodes {
		log, err := os.ReadFile(n.LogFile())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range served.FindAllSubmatch(log, -1) {
			at := term{string(m[2]), string(m[3])}
			if other, ok := by[at]; ok && other != string(m[1]) {
				t.Errorf("group %s was served by %s and by %s in epoch %s", at.group, other, m[1], at.epoch)
			}
			by[at] = string(m[1])
		}
	}
	if len(by) == 0 {
		t.Error("no log says that a group was served")
	}
}
