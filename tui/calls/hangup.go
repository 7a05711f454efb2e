package calls

import (
	"context"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// HangUp opens the question whether to end a call.
func HangUp(callID string) view.Ask { return hangUpCall(callID, callID) }

func hangUpCall(callID, description string) view.Ask {
	return hangUp(api.HangUp{CallID: callID}, "end a call", "This call ends for both parties: "+description)
}

// HangUpUser opens the question whether to end the calls of a user.
func HangUpUser(user string) view.Ask {
	return hangUp(api.HangUp{User: user}, "end a user's calls", "All calls from and to "+user+" end, except emergency calls.")
}

// HangUpTrunk opens the question whether to end the calls of a trunk.
func HangUpTrunk(trunk string) view.Ask {
	return hangUp(api.HangUp{Trunk: trunk}, "end a trunk's calls", "All calls over trunk "+trunk+" end, except emergency calls.")
}

// HangUpEmergency is HangUp for a call that may be an emergency call.
func HangUpEmergency(callID string) view.Ask {
	return hangUp(api.HangUp{CallID: callID, Force: true}, "end an emergency call", "This call ends, also if it is an emergency call: "+callID)
}

func hangUp(h api.HangUp, title, note string) view.Ask {
	return view.Open{Modal: true, Screen: form.New(form.Spec{
		Title: title, Verb: "hang up", Changes: api.Operator, Note: draw.Clean(note),
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			result, err := c.HangUp(ctx, h)
			return result.String(), err
		},
	})}
}
