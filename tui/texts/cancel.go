package texts

import (
	"context"
	"fmt"
	"strconv"

	"bellwether/controller/api"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Cancelled describes the result of api.Client.CancelSMS.
func Cancelled(r api.SMSCancellation) string {
	if r.Parts > 1 {
		return fmt.Sprintf("cancelled message %d, in %d parts", r.ID, r.Parts)
	}
	return fmt.Sprintf("cancelled message %d", r.ID)
}

// Cancel opens the dialog that cancels the message with an ID.
func Cancel(id string) view.Ask {
	return view.Open{Modal: true, Screen: form.New(form.Spec{
		Title: "cancel message " + id, Verb: "discard", Changes: api.Operator,
		Note: "Discards all waiting parts of the text. One that is on its way to the phone may still arrive.",
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			n, err := strconv.ParseUint(id, 10, 64)
			if err != nil {
				return nil, api.Errorf(api.Invalid, "the ID is %.40q, not a number", id)
			}
			r, err := c.CancelSMS(ctx, n)
			return Cancelled(r), err
		},
	})}
}

func (s Screen) cancelKey(c *view.Context) view.Key {
	id := s.list.Chosen(s.items(c))
	key := view.Key{
		On: []string{"d"}, Help: "cancel", Hint: true, Role: api.Operator, Off: "no waiting message is selected",
		Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{Cancel(id)} },
	}
	for _, m := range s.page.Value.Messages {
		if m.State == api.SMSWaiting && strconv.FormatUint(m.ID, 10) == id {
			key.Off = ""
		}
	}
	return key
}
