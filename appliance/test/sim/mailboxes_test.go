//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
)

// addWithMailbox adds the subscriber 1001, and returns its new mailbox.
func (n *node) addWithMailbox(change api.MailboxChange) api.Mailbox {
	n.add1001()
	b, err := n.admin.SetMailbox(n.c.t.Context(), "1001", change)
	n.c.must(err)
	return b
}

func (n *node) add1001() {
	_, err := n.admin.ImportSubscribers(n.c.t.Context(), crowd.Config{Domain: n.cfg.SIP.Domain, Users: []string{"1001"}, Password: "a long password"}.Subscribers())
	n.c.must(err)
}

func TestTheVoicemailWorkersFollowAGrowingCluster(t *testing.T) {
	simulate(t, "one node, then two", setup{1, 1, methods[0]}, func(c *cluster) {
		ctx, n1 := c.t.Context(), c.all[0]
		if b := n1.addWithMailbox(api.MailboxChange{PIN: "4711"}); fmt.Sprint(b.AddedWorkers) != "[{v1 n1}]" {
			c.t.Errorf("the first mailbox has added %v", b.AddedWorkers)
		}

		// The number changes hands while no worker sees it.
		n1.holdSupervisor(10 * time.Second)
		n1.kill(worker)
		c.must(n1.admin.RemoveSubscriber(ctx, "1001@"+n1.cfg.SIP.Domain))
		n1.add1001()
		c.await("the worker is back", c.healthy)
		if b, err := n1.admin.SetMailbox(ctx, "1001", api.MailboxChange{}); err != nil || b.HasPIN || b.AddedWorkers != nil {
			c.t.Errorf("the next holder gets %+v, %v", b, err)
		}

		n2 := c.newMachine(c.freeName(), pki.Controller)
		c.enlist(n2)
		c.await("the machine joins", func() error { return n2.join(n1) })
		c.await("it has the standby", func() error {
			_, err := n1.admin.Worker(ctx, "v-n2")
			return errors.Join(err, c.healthy())
		})
		c.must(n1.carryOut(api.WorkerFailover, "v1"))
		if page, err := n2.admin.Mailboxes(ctx, api.MediaListQuery{}); err != nil || len(page.Mailboxes) != 2 || page.Mailboxes[1].SetAsideUntil.IsZero() {
			c.t.Errorf("the standby has %+v, %v", page.Mailboxes, err)
		}
	})
}
