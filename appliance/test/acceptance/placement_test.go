//go:build integration || soak

package acceptance

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

//test:soak
func TestTwoPhonesThatRegisterAtTwoNodesAtOnceShareAnSCSCF(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	ctx := within(t, 30*time.Second)
	for _, user := range subscribe(t, c, "twice", 10) {
		var wg sync.WaitGroup
		for _, node := range []string{"n1", "n2"} {
			p := newPhone(t, c.Node(node), user, func(cfg *phone.Config) { cfg.Instance = node })
			wg.Go(func() {
				if err := p.Register(ctx); err != nil {
					t.Errorf("%s at %s: %v", user, node, err)
				}
			})
		}
		wg.Wait()
		// The contacts are those of the assigned S-CSCF.
		eventually.Empty(t, soak.Timeout(5*time.Second), func() string {
			if u, err := c.Node("n1").Admin.User(ctx, "sip:"+user+"@"+domain); err != nil || len(u.Contacts) != 2 {
				return fmt.Sprintf("%s: %+v, %v", user, u, err)
			}
			return ""
		})
	}
}
