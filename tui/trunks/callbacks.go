package trunks

import (
	"context"
	"fmt"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// shownCallbacks is how many callbacks stand above the trunks.
const shownCallbacks = 3

// callbackLines say which numbers ring emergency callers now.
func callbackLines(c *view.Context, w int) (lines []string) {
	all := c.Status.Callbacks
	for _, cb := range all[:min(len(all), shownCallbacks)] {
		text := fmt.Sprintf("Emergency callback until %s: %s", cb.Until.In(c.Now.Location()).Format("15:04"), cb)
		lines = append(lines, draw.Paragraph(draw.Warn, draw.Clean(text), w)...)
	}
	if more := len(all) - shownCallbacks; more > 0 {
		lines = append(lines, draw.Paragraph(draw.Warn, fmt.Sprintf("and %d more; bellwether status lists them", more), w)...)
	}
	return lines
}

func callbackKey(from view.Screen, c *view.Context) view.Key {
	number := ""
	if len(c.Status.Callbacks) > 0 {
		number = c.Status.Callbacks[0].Number
	}
	k := key(from, "b", "end callback", api.Operator, when(number == "", "no emergency caller awaits a callback"), EndCallback(number))
	k.Hint = number != ""
	return k
}

// EndCallback opens the form that returns a number to its routes.
func EndCallback(number string) view.Ask {
	spec := change(form.Spec{
		Title: "end an emergency callback", Verb: "end", Check: requiring("number"),
		Note:   "Calls to the number then take their routes again, also those of the emergency services.",
		Fields: []form.Field{{Name: "number", Label: "Number", Value: number, Hint: "that the emergency call has shown"}},
	}, func(ctx context.Context, c *api.Client, v values) (api.DialPlanResult, error) {
		return c.EndCallback(ctx, api.CallbackEnd{Number: v.text("number")})
	})
	spec.Changes = api.Operator
	return dialog(spec)
}
