//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/machine"
)

func TestOneUserIsRestoredIntoARunningCluster(t *testing.T) {
	simulate(t, "1 node", setup{1, 1, methods[0]}, func(c *cluster) {
		ctx, o, n := c.t.Context(), c.openSmallOffice(), c.all[0]
		done := func(_ any, err error) { c.t.Helper(); c.must(err) }
		caller, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: c.phones.Start("caller")}, AOR: "sip:alice@" + domain, Password: "simulated", Domain: domain,
			LocalIP: address(100), Proxy: netip.AddrPortFrom(n.cfg.SIP.Address, 5060), ToneHz: 440,
		})
		c.must(err)
		c.t.Cleanup(caller.Close)
		c.must(caller.Register(ctx))
		wantMailboxes := func(want string) (last string) {
			c.t.Helper()
			page, err := n.admin.Mailboxes(ctx, api.MediaListQuery{})
			var got []string
			for _, box := range page.Mailboxes {
				user, id := api.CutSetAside(box.User)
				got, last = append(got, fmt.Sprintf("%s aside=%t PIN=%t %d", api.ShortName(user), id != "", box.HasPIN, box.Messages)), box.User
			}
			if strings.Join(got, ", ") != want {
				c.t.Fatalf("the mailboxes are %q, %v; want %s", got, err, want)
			}
			return last
		}
		done(n.admin.SetMailbox(ctx, "newcomer", api.MailboxChange{PIN: "7391"}))
		done(n.admin.SetUserServices(ctx, api.ServicesChange{User: "newcomer", ForwardBusy: new("bob")}))
		done(n.admin.SetRingGroup(ctx, api.RingGroupChange{Number: "60", Members: []string{"newcomer"}}))
		c.must(o.call(caller, "newcomer", 12*time.Second))
		time.Sleep(2 * time.Second)
		made, err := n.admin.Backup(ctx, "")
		c.must(errors.Join(err, o.call(caller, "newcomer", 12*time.Second)))
		time.Sleep(2 * time.Second)
		key, err := backup.ReadKey(made.Key)
		c.must(err)
		b, err := backup.Verify(ctx, made.File, key, nil)
		c.must(err)
		defer b.Close()

		c.must(errors.Join(n.admin.RemoveSubscribers(ctx, []string{"newcomer@" + domain, "bob@" + domain}), c.addUsers(n, "newcomer")))
		if e, _ := errors.AsType[*api.Error](b.RestoreUser(ctx, n.admin, "newcomer", nil)); e == nil || e.Code != api.Conflict {
			c.t.Errorf("the restore of a user whose number is taken: %v", e)
		}
		wantMailboxes("sip:newcomer aside=true PIN=false 2")
		c.must(n.admin.RemoveSubscriber(ctx, "newcomer@"+domain))
		if plan, err := b.PlanUser(ctx, n.admin, "newcomer"); len(plan.Returning) != 1 || len(plan.Forwardings) != 1 {
			c.t.Errorf("the plan is %+v, %v", plan, err)
		}
		for range 2 {
			c.must(b.RestoreUser(ctx, n.admin, "newcomer", nil))
			wantMailboxes("sip:newcomer aside=false PIN=true 2")
		}
		c.must(o.call(caller, "newcomer", 12*time.Second))
		c.must(errors.Join(o.newcomer.Register(ctx), o.call(o.alice, "60", time.Second)))
		if services, err := n.admin.UserServices(ctx, "newcomer"); !strings.Contains(fmt.Sprint(services), "forward when busy to bob") {
			c.t.Errorf("the services are %v, %v", services, err)
		}
		if _, err := n.admin.Subscriber(ctx, "bob@"+domain); err == nil {
			c.t.Error("another user has returned")
		}

		c.must(n.admin.RemoveSubscriber(ctx, "newcomer@"+domain))
		done(n.admin.SetMailbox(ctx, "alice", api.MailboxChange{Restore: wantMailboxes("sip:newcomer aside=true PIN=false 3")}))
		wantMailboxes("sip:alice aside=false PIN=false 3")
	})
}
