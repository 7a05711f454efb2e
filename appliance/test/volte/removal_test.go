//go:build soak

package volte

import (
	"slices"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/handset"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestHandsetsMoveOffALeavingNode(t *testing.T) {
	s := newSite(t, newLAN(t), 3)
	var all, affected []*handset.Handset
	for range 6 {
		h := s.register(t, s.newSIM(t))
		user, err := s.nodes[0].Admin.User(t.Context(), h.Identity)
		must(t, err)
		if all = append(all, h); user.PCSCF.Serving == "p3" || user.SCSCF.Serving == "s3" {
			affected = append(affected, h)
		}
	}
	if len(affected) == 0 {
		t.Fatal("n3 serves no handset")
	}
	time.Sleep(time.Minute) // a younger registration is left alone

	if out, err := s.command(t, "node", "remove", "n3", "--yes", "--no-wait"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, h := range affected {
		h.AwaitDeactivation()
	}
	eventually.True(t, soak.HangTimeout, "n3 is removed", func() bool {
		status, err := s.nodes[0].Admin.Status(t.Context())
		return err == nil && !slices.ContainsFunc(status.Nodes, func(n api.Node) bool { return n.Name == "n3" })
	})
	for i := range 3 {
		callBothWays(t, all[i], all[3+i])
	}
}
