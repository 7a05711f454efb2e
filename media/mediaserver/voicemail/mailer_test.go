package voicemail

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
)

// runMailer runs a new Mailer for a time. It returns the mails that were tried, and its report.
func (o *office) runMailer(d time.Duration, results map[string]error) (tried []email.Mail, report string) {
	m := NewMailer(MailerConfig{
		Store: o.Store, Log: o.Log, Pending: func() []string { return []string{user} },
		Options: func() options.Options { return options.Options{SMTP: email.Server{Address: "smtp.test:587"}} },
		NameOf:  func(string) string { return "Front desk" },
		Send: func(_ context.Context, _ email.Server, m email.Mail) error {
			tried = append(tried, m)
			return results[m.To]
		},
	})
	ctx, cancel := context.WithCancel(o.Context())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx) })
	time.Sleep(d + time.Millisecond)
	s := m.Report(api.VoicemailStorage{})
	cancel()
	running.Wait()
	return tried, fmt.Sprint(len(tried), " tried, ", s.Unmailed, " left ", s.EmailError)
}

func TestAMailIsRetriedAndOutlastsItsMailer(t *testing.T) {
	inOffice(t, func(o *office) {
		o.leave(440, time.Second) // before there is an address
		o.must(o.mailbox().Apply(o.Context(), Change{Email: []string{"a@example.org"}}))
		o.leave(800, time.Second)
		failed, report := o.runMailer(time.Hour, map[string]error{"a@example.org": errors.New("down")})
		o.equal(report, "10 tried, 1 left down")
		o.logged("not sent by e-mail yet")
		sent, report := o.runMailer(time.Hour, nil)
		o.equal(report, "1 tried, 0 left ")
		o.equal(sent[0].ID, failed[0].ID)
		o.equal(sent[0].Subject, "Voice message for Front desk (1001) from 20")
		o.equal(o.messages(), "[440 Hz, 1.0 s] [800 Hz, 1.0 s]")
	})
}

func TestAWrongAddressHoldsUpNoOther(t *testing.T) {
	inOffice(t, func(o *office) {
		o.must(o.mailbox().Apply(o.Context(), Change{Email: []string{"a@example.org", "b@example.org"}, EmailOnly: new(true)}))
		o.leave(800, time.Second)
		_, report := o.runMailer(20*time.Second, map[string]error{"a@example.org": email.ErrRefused})
		o.equal(report, "3 tried, 1 left "+email.ErrRefused.Error())
		o.equal(o.messages(), "[800 Hz, 1.0 s]")

		o.must(o.mailbox().Apply(o.Context(), Change{Email: []string{"b@example.org", "c@example.org"}}))
		sent, report := o.runMailer(time.Hour, nil)
		o.equal(report+sent[0].To, "1 tried, 0 left c@example.org")
		o.equal(o.messages(), "")
	})
}

func TestNoMailIsSentThatCannotBeNoted(t *testing.T) {
	inOffice(t, func(o *office) {
		o.must(o.mailbox().Apply(o.Context(), Change{Email: []string{"a@example.org"}}))
		o.leave(800, time.Second)
		o.store.Fail(nil, errDisk)
		_, report := o.runMailer(time.Minute, nil)
		o.equal(report, "0 tried, 1 left change the mailbox of "+user+": "+errDisk.Error())
	})
}

func TestAFailingServerHasOneBackoffForAllMessages(t *testing.T) {
	inOffice(t, func(o *office) {
		o.must(o.mailbox().Apply(o.Context(), Change{Email: []string{"a@example.org"}}))
		for range 4 { // each has been tried at another time
			o.leave(440, time.Second)
			o.runMailer(2*time.Second, map[string]error{"a@example.org": errors.New("wrong password")})
		}
		if tried, _ := o.runMailer(time.Hour, map[string]error{"a@example.org": errors.New("wrong password")}); len(tried) > 10 {
			o.Errorf("%d logins in an hour", len(tried))
		}
	})
}
