package webcalls

import (
	"context"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Ban opens the dialog that bans the visitor of a web call or of a missed call.
func Ban(id string) view.Ask { return ban(id, id) }

func ban(id, description string) view.Ask {
	return dialog(form.Spec{
		Title: "ban a visitor", Verb: "ban", Changes: api.Operator,
		Note: "For a day, this visitor's address can neither call nor leave messages: " + draw.Clean(description),
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			b, err := c.BanVisitor(ctx, id, api.VisitorBanTime)
			return b.Prefix.String() + " is banned from web calls", err
		},
	})
}

func banKey(s view.Screen, id, description string) view.Key {
	return view.Key{On: []string{"b"}, Help: "ban visitor", Role: api.Operator, Off: unless(id != "", "no call is selected"),
		Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{ban(id, description)} }}
}
