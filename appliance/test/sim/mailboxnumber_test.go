//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

//test:long
func TestAPhoneReachesThePublicNumberOfAMailboxWithoutATrunk(t *testing.T) {
	simulateMailbox(t, "a route to the mailbox", func(c *cluster, o *office) {
		ctx, admin := c.t.Context(), c.all[0].admin
		c.set(state.CountrySetting, "DE")
		_, err := admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: mailboxNumber, Voicemail: mailbox1001}}})
		c.must(err)
		time.Sleep(time.Second)
		c.must(<-o.call(o.desk, "sip:"+mailboxNumber+"@"+domain, 3*time.Second).ended)
		c.await("the message is stored", func() error {
			b, err := admin.Mailbox(ctx, mailbox1001)
			if len(b.Messages) != 1 {
				return errors.Join(err, fmt.Errorf("the messages are %+v", b.Messages))
			}
			return nil
		})
	})
}
