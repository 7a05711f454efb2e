//go:build integration || soak

package acceptance

import (
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
)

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
		if u, err := c.Node("n1").Admin.User(ctx, "sip:"+user+"@"+domain); err != nil || len(u.Contacts) != 2 {
			t.Errorf("%s: %+v, %v", user, u, err)
		}
	}
}
