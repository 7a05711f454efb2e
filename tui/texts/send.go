package texts

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Sent describes the result of api.Client.SendSMS.
func Sent(m api.SMS) string {
	text := fmt.Sprintf("stored message %d for %s", m.ID, Party(m.To))
	if m.Parts > 1 {
		text += fmt.Sprintf(" in %d parts", m.Parts)
	}
	if m.Reason != "" {
		text += "; " + State(m)
	}
	return text
}

func sendDialog() view.Ask {
	return view.Open{Modal: true, Screen: form.New(form.Spec{
		Title: "send an SMS", Verb: "send", Changes: api.Operator,
		Fields: []form.Field{
			{Name: "to", Label: "To", Hint: "alice, or +15550100002"},
			{Name: "text", Label: "Text"},
			{Name: "from", Label: "From", Hint: "Bellwether; a user, number or name"},
			{Name: "valid", Label: "Valid for", Hint: "168h"},
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			valid, err := time.ParseDuration(cmp.Or(strings.TrimSpace(v["valid"]), "168h"))
			if err != nil || valid < time.Second {
				return nil, form.Fault{Field: "valid", Text: "write a time from 1m to 168h"}
			}
			m, err := c.SendSMS(ctx, api.NewSMS{
				To: strings.TrimSpace(v["to"]), From: strings.TrimSpace(v["from"]), Text: v["text"], ValidSeconds: int64(valid / time.Second),
			})
			return Sent(m), err
		},
	})}
}
