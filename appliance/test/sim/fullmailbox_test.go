//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
)

//test:long
func TestAFullMailboxHasItsAlarmUntilItIsMailed(t *testing.T) {
	simulateMailbox(t, "a failover in between", func(c *cluster, o *office) {
		ctx, at := c.t.Context(), c.all[2]
		callUntil := func(want string) {
			c.t.Helper()
			c.must(<-o.call(o.desk, mailbox1001, 3*time.Second).ended)
			c.await("the mailbox shows "+want, func() error {
				st, errStatus := at.status()
				b, err := at.admin.Mailbox(ctx, mailbox1001)
				got := fmt.Sprint(len(b.Messages), " ", b.Full)
				for _, a := range st.Alarms {
					if strings.HasPrefix(a.Code, "mailbox_") {
						got += " " + strings.TrimSuffix(a.Code, "@"+domain)
					}
				}
				if got != want {
					return errors.Join(errStatus, err, fmt.Errorf("it shows %s", got))
				}
				return nil
			})
		}
		_, err := at.admin.SetMailbox(ctx, mailbox1001, api.MailboxChange{MaxMessages: 2})
		c.must(err)
		callUntil("1 false mailbox_filling:1001")
		callUntil("2 true mailbox_full:1001")
		c.all[0].powerOff()
		time.Sleep(40 * time.Second)
		c.must(o.desk.Register(ctx))
		callUntil("2 true mailbox_full:1001")
		c.await("the last call has reached a full mailbox", func() error {
			page, err := at.admin.EndedCalls(ctx, api.CallRecordQuery{Limit: 10})
			var results []string
			for _, call := range page.Calls {
				results = append(results, call.Result())
			}
			if !slices.Equal(results, []string{"missed, mailbox full", "missed, mailbox", "missed, mailbox"}) {
				return errors.Join(err, fmt.Errorf("the calls are %q", results))
			}
			return nil
		})

		server := emailtest.New(c.t, address(100).String()+":587", email.StartTLS)
		l, err := c.phones.Start("smtp").Listen("tcp", server.Address)
		c.must(err)
		server.Serve(l)
		_, err = at.admin.SetVoicemailSettings(ctx, server.Settings())
		c.must(err)
		_, err = at.admin.SetMailbox(ctx, mailbox1001, api.MailboxChange{Email: []string{"a@example.org"}})
		c.must(err)
		server.Next()
		server.Next()
		time.Sleep(time.Second)
		callUntil("2 false")
		server.Next()
		c.restart(time.Second, c.all[0])
		c.giveBack()
	})
}
