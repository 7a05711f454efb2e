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
	"bellwether/controller/state"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

//test:long
func TestAMessageIsMailedAfterItsNodeHasDied(t *testing.T) {
	simulate(t, "the mail server is down at first", setup{3, 3, methods[0]}, func(c *cluster) {
		ctx, admin, o := c.t.Context(), c.all[2].admin, c.office
		server := emailtest.New(c.t, address(100).String()+":587", email.StartTLS)
		_, err := admin.SetVoicemailSettings(ctx, server.Settings())
		c.must(err)
		_, err = admin.SetMailbox(ctx, mailboxUser, api.MailboxChange{Email: []string{"away@example.org"}})
		c.must(err)
		c.await("the pair is in sync", c.healthy)
		c.must(o.desk.Register(ctx))
		c.must(<-o.call(o.desk, mailboxUser, untilBeep+time.Second).ended)
		c.await("the operator sees the failure", func() error {
			page, err := admin.Mailboxes(ctx, api.MediaListQuery{})
			if err == nil && !strings.Contains(page.Storage.EmailError, "connect to the mail server") {
				err = fmt.Errorf("the storage is %+v", page.Storage)
			}
			return err
		})

		c.all[0].powerOff()
		l, err := c.phones.Start("smtp").Listen("tcp", server.Address)
		c.must(err)
		server.Serve(l)
		pcm, err := wav.Decode(server.Next().WAV, time.Minute)
		if got := ivrtest.Describe(pcm); !strings.HasPrefix(got, "[440 Hz") {
			c.t.Errorf("the attachment is %q, %v", got, err)
		}
		c.await("the message is kept, and no longer pending", func() error {
			b, err := admin.Mailbox(ctx, mailboxUser)
			if len(b.Messages) != 1 || b.Messages[0].EmailPending {
				return errors.Join(err, fmt.Errorf("the messages are %+v", b.Messages))
			}
			return nil
		})
		c.must(admin.SendTestEmail(ctx, "away@example.org"))
		c.restart(time.Second, c.all[0])
		c.giveBack()
	}, withOffice)
}

func TestAClusterHasAnAlarmWhileItCannotSendEmail(t *testing.T) {
	simulate(t, "e-mail", setup{1, 1, methods[0]}, func(c *cluster) {
		ctx, admin, o := c.t.Context(), c.all[0].admin, office{c: c}
		c.set(state.MediaRelaySetting, state.RelayNever)
		caller, away := c.member("caller", 600), c.member("absent", 900)
		defer caller.Close()
		defer away.Close()
		c.must(away.Unregister(ctx))
		server := emailtest.New(c.t, address(100).String()+":587", email.StartTLS)
		_, err := admin.SetVoicemailSettings(ctx, server.Settings())
		c.must(err)
		_, err = admin.SetMailbox(ctx, "sip:absent@"+domain, api.MailboxChange{Email: []string{"a@example.org"}, Greeting: wav.Encode(ivrtest.Tone(600, time.Second))})
		c.must(err)
		c.must(<-o.call(caller, "sip:absent@"+domain, 4*time.Second).ended)
		raised := func(want bool) func() error {
			return func() error {
				st, err := c.all[0].status()
				if slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return strings.HasPrefix(a.Code, "voicemail_email_failing") }) != want {
					return fmt.Errorf("the alarms are %+v", st.Alarms)
				}
				return err
			}
		}
		time.Sleep(time.Minute)
		c.await("the alarm is raised", raised(true))
		l, err := c.phones.Start("smtp").Listen("tcp", server.Address)
		c.must(err)
		server.Serve(l)
		server.Next()
		c.await("the alarm is cleared", raised(false))
	})
}
