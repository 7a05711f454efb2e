//go:build !race || soak

package branches

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

func TestTheNextOwnerMailsAMessageOnce(t *testing.T) {
	simulate(t, 3, 0, 2, func(f *firm) {
		hq := f.branches[0]
		caller, away := hq.desks[0], hq.desks[1]
		f.must(away.Unregister(f.Context()))
		u, err := hq.Directory.LookupUser(f.Context(), away.user)
		f.must(err)
		owner := f.branches[slices.IndexFunc(f.branches, func(b *branch) bool { return b.peer() == u.Owner })]
		other := f.without(owner)[0]
		server := emailtest.New(f.T, other.address().String()+":465", email.ImplicitTLS)
		_, err = other.voicemail().SetVoicemailSettings(f.Context(), server.Settings())
		f.must(err)
		_, err = other.voicemail().SetMailbox(f.Context(), away.user, api.MailboxChange{Email: []string{"a@example.org"}, Greeting: wav.Encode(ivrtest.Tone(600, time.Second))})
		f.must(err)
		_, err = caller.Call(f.Context(), away.uri(), phone.CallOptions{Hold: 4 * time.Second})
		f.must(err)
		time.Sleep(3 * time.Second)
		if usage := owner.Audio.Usage(); usage.Unmailed != 1 {
			f.Fatalf("while the mail server is down the owner reports %+v", usage)
		}

		owner.kill()
		l, err := other.host.Start("smtp").Listen("tcp", server.Address)
		f.must(err)
		server.Serve(l)
		if m := server.Next(); len(m.WAV) < 32000 {
			f.Errorf("the attachment has %d bytes", len(m.WAV))
		}
		time.Sleep(time.Second)
		owner.start()
		if time.Sleep(time.Minute); len(server.Mails) > 0 {
			f.Error("the mail is sent again")
		}
	})
}

func TestAPNHasAnAlarmWhileItCannotSendEmail(t *testing.T) {
	simulate(t, 1, 0, 1, func(f *firm) {
		b := f.branches[0]
		b.setPassword("away", password)
		server := emailtest.New(f.T, b.address().String()+":465", email.ImplicitTLS)
		_, err := b.voicemail().SetVoicemailSettings(f.Context(), server.Settings())
		f.must(err)
		_, err = b.voicemail().SetMailbox(f.Context(), "away", api.MailboxChange{Email: []string{"a@example.org"}, Greeting: wav.Encode(ivrtest.Tone(600, time.Second))})
		f.must(err)
		_, err = b.desks[0].Call(f.Context(), "sip:away@"+domain, phone.CallOptions{Hold: 4 * time.Second})
		f.must(err)
		source := b.admin()
		ctx, cancel := context.WithCancel(f.Context())
		ended := make(chan struct{})
		go func() { source.Run(ctx); close(ended) }()
		defer func() { cancel(); <-ended }()
		raised := func(want bool) {
			f.Helper()
			f.within(5*time.Minute, func() error {
				status, err := source.Status(ctx)
				if slices.ContainsFunc(status.Alarms, func(a api.Alarm) bool { return strings.HasPrefix(a.Code, "voicemail_email_failing") }) != want {
					return fmt.Errorf("the alarms are %+v", status.Alarms)
				}
				return err
			})
		}
		raised(true)
		l, err := b.host.Start("smtp").Listen("tcp", server.Address)
		f.must(err)
		server.Serve(l)
		raised(false)
		server.Next()
	})
}
