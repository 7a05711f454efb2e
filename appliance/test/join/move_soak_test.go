//go:build soak

package join

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/packaging/eventually"
)

// awaitHolder waits until the only running node has given up on another one.
func (o *office) awaitHolder(of int) {
	eventually.NoError(o.t, time.Minute, func() error {
		nodes, err := o.Nodes[0].Admin.Nodes(o.t.Context())
		if err == nil && (len(nodes) <= of || nodes[of].Holder == "") {
			err = fmt.Errorf("the nodes are %+v", nodes)
		}
		return err
	})
}

func TestAFoundedClusterMovesToOtherSubnets(t *testing.T) {
	t.Parallel()
	o := newOffice(t, 3)
	o.renumber()
	o.restore()
	o.awaitHolder(1)
	o.wantMoved(o.Nodes[0])
	o.joinOthers()
	o.wantMoved(o.Nodes[1])
}

func TestTheLastNodeMovesToAnotherSubnetWithTheMailboxes(t *testing.T) {
	t.Parallel()
	o := newOffice(t, 1)
	n2 := o.Nodes[1]
	o.call(n2)
	must(t, crowd.WaitWhole(t.Context(), n2.Admin))
	awaitKey(t, n2, true)
	n2.Kill()
	must(t, errors.Join(o.Forget("n1"), o.Forget("n3")))
	o.carry()
	text, err := os.ReadFile(n2.ConfigFile())
	must(t, err)
	edit := strings.NewReplacer(o.old(2).String(), o.at(2).String(), o.old(12).String(), o.at(12).String())
	must(t, os.WriteFile(n2.ConfigFile(), []byte(edit.Replace(string(text))), 0o600))
	_, err = run(t, n2, "node")
	says(t, err, "bellwether cluster renumber n2=")

	says(t, does(t, n2, "cluster", "recover", "--yes"), "For n1, n3")
	must(t, n2.Start())
	for _, id := range []string{"p1", "s1", "v1"} {
		whenLed(t, n2, "worker", "failover", id, "--force", "--yes")
	}
	o.awaitHolder(0)
	o.wantMoved(n2)
	whenLed(t, n2, "voicemail", "show", "alice")
	o.joinOthers()
	o.wantMoved(o.Node("n1"))
	whenLed(t, n2, "voicemail", "show", "alice")
}
