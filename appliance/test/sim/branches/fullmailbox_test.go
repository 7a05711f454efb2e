//go:build !race || soak

package branches

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

//test:long
func TestAFullMailboxHasItsAlarmUntilItIsMailed(t *testing.T) {
	simulate(t, 3, 0, 1, func(f *firm) {
		b := f.branches[0]
		b.setPassword("away", password)
		ctx, cancel := context.WithCancel(f.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		source := b.admin()
		running.Go(func() { source.Run(ctx) })
		for _, other := range f.branches[1:] {
			running.Go(func() { other.admin().Run(ctx) })
		}
		callUntil := func(want string) {
			f.Helper()
			_, err := b.desks[0].Call(ctx, "sip:away@"+domain, phone.CallOptions{Hold: 3 * time.Second})
			f.must(err)
			f.within(time.Minute, func() error {
				status, errStatus := source.Status(ctx)
				box, err := b.voicemail().Mailbox(ctx, "away")
				got := fmt.Sprint(len(box.Messages), " ", box.Full)
				for _, a := range status.Alarms {
					if strings.HasPrefix(a.Code, "mailbox_") {
						got += " " + strings.TrimSuffix(a.Code, "@"+domain)
					}
				}
				if got != want {
					return errors.Join(errStatus, err, fmt.Errorf("the mailbox shows %s, want %s", got, want))
				}
				return nil
			})
		}
		_, err := b.voicemail().SetMailbox(ctx, "away", api.MailboxChange{MaxMessages: 2, Greeting: wav.Encode(ivrtest.Tone(600, 100*time.Millisecond))})
		f.must(err)
		callUntil("1 false mailbox_filling:away")
		callUntil("2 true mailbox_full:away")
		callUntil("2 true mailbox_full:away")
		f.within(time.Minute, func() error {
			page, err := b.Calls.Page(ctx, api.CallRecordQuery{Limit: 10, ByCall: true})
			var results []string
			for _, call := range page.Calls {
				results = append(results, call.Result())
			}
			if !slices.Equal(results, []string{"missed, mailbox full", "missed, mailbox", "missed, mailbox"}) {
				return errors.Join(err, fmt.Errorf("the calls are %q", results))
			}
			return nil
		})

		server := emailtest.New(f.T, b.address().String()+":465", email.ImplicitTLS)
		l, err := b.host.Start("smtp").Listen("tcp", server.Address)
		f.must(err)
		server.Serve(l)
		_, err = b.voicemail().SetVoicemailSettings(ctx, server.Settings())
		f.must(err)
		_, err = b.voicemail().SetMailbox(ctx, "away", api.MailboxChange{Email: []string{"a@example.org"}})
		f.must(err)
		server.Next()
		server.Next()
		time.Sleep(time.Second)
		callUntil("2 false")
		server.Next()

		// A phone reaches the mailbox's public number without a trunk.
		const public = "+4930555100"
		f.must(b.store(state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}}))
		_, err = source.DialPlan().PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: public, Voicemail: "away"}}})
		f.must(err)
		_, err = b.desks[0].Call(ctx, "sip:"+public+"@"+domain, phone.CallOptions{Hold: 3 * time.Second})
		f.must(err)
		server.Next()
	})
}
