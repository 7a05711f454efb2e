package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/email"
)

// A queue sends at most mailBurst mails at once, and then one in each mailInterval. Messages that
// wait meanwhile share a mail.
const (
	mailBurst    = 20
	mailInterval = 5 * time.Minute
	maxDigest    = 50 // messages in one mail

	// A server that takes no mail at all is left alone, since a wrong password gets an account locked.
	firstMailRetry = 30 * time.Second
	maxMailRetry   = 10 * time.Minute
)

// Mailer is the Target of a queue with Config.Mail.
type Mailer struct {
	Name   string // of the server
	Submit func(context.Context, email.Mail) error
}

// Host implements Target.
func (m Mailer) Host() string { return m.Name }

// Send implements Target. What a visitor has typed is only in the subject and in quoted lines.
func (m Mailer) Send(ctx context.Context, records []Record) error {
	mail := email.Mail{Sender: "Web calls", To: records[0].Call, Date: time.Now()}
	var ids, texts []string
	for _, r := range records {
		var e Event
		if err := json.Unmarshal(r.Body, &e); err != nil {
			return fmt.Errorf("%w: %w", email.ErrRefused, err)
		}
		subject, text := describe(e)
		mail.Subject, ids, texts = subject, append(ids, r.ID), append(texts, text)
	}
	if len(records) > 1 {
		mail.Subject = fmt.Sprint(len(records), " messages from your web site")
	}
	mail.ID, mail.Text = fmt.Sprintf("%.12x", sha256.Sum256(fmt.Append(nil, ids))), strings.Join(texts, "\n")
	return m.Submit(ctx, mail)
}

func describe(e Event) (subject, text string) {
	if e.Type == Test {
		return "Test of the web-call e-mail", "Messages of your web site's visitors will arrive at this address.\n"
	}
	v := e.Data.Visitor
	var b strings.Builder
	fmt.Fprintf(&b, "Message for %s, %s\n\n", e.Data.Group, e.At.Local().Format("Mon 2 Jan 2006 15:04 MST"))
	for _, f := range append([]Field{{"Name", v.Name}, {"Number", v.Number}, {"Subject", v.Subject}, {"Page", v.Page}}, v.Fields...) {
		if value := oneLine(f.Value); value != "" {
			fmt.Fprintf(&b, "> %s: %s\n", oneLine(f.Name), value)
		}
	}
	if e.Data.Text != "" {
		b.WriteString(">\n")
	}
	for line := range strings.Lines(e.Data.Text) {
		fmt.Fprintf(&b, "> %s\n", oneLine(line))
	}
	fmt.Fprintf(&b, "\nWhen it is dealt with: bellwether webcall missed done %.8s\n", e.Data.ID)
	return "Message from " + cmp.Or(dialog.Name(v.Name, 64), "a visitor of your web site"), b.String()
}

func oneLine(text string) string { return dialog.Name(text, len(text)) }
