//go:build !race || soak

package sim

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
)

//test:long
func TestARemovalWaitsUntilAnotherNodeHasTheCAKey(t *testing.T) {
	simulateTwo(t, "CA key", 1, func(s *scene) {
		waits := func() bool {
			p, err := s.b.admin.Plan(s.t.Context(), api.PlanRequest{Kind: api.NodeRemove, Target: s.a.name})
			s.must(err)
			return strings.Contains(fmt.Sprint(p.Removal.Waiting), "only node "+s.a.name+" has the CA key")
		}
		time.Sleep(2 * time.Second)
		s.must(os.RemoveAll(identity.CADir(s.b.cfg.Node.DataDir)))
		if !waits() {
			s.t.Error("the removal would discard the last CA key")
		}
		s.b.kill(front) // the next one fetches the key
		if time.Sleep(5 * time.Second); waits() {
			s.t.Error("the removal still waits for the CA key")
		}
	})
}
