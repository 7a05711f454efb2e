package people

import (
	"context"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Deregister opens the question whether to end a user's registrations.
func Deregister(user string) view.Ask { return deregister(user, false) }

func deregister(user string, reregister bool) view.Ask {
	verb, told := "de-register", "not to register again"
	if reregister {
		verb, told = "re-register", "to register again at once"
	}
	return view.Open{Modal: true, Screen: form.New(form.Spec{
		Title: verb + " a user", Verb: verb, Changes: api.Operator,
		Note: "Ends all registrations of " + draw.Clean(user) + ". Phones that subscribe to the reg event are told " + told +
			". Other phones are unreachable until their next refresh.",
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			result, err := c.Deregister(ctx, user, reregister)
			return result.String(), err
		},
	})}
}

func deregisterKey(from view.Screen, user string, reregister bool) view.Key {
	k := view.Key{On: []string{"D"}, Help: "de-register", Hint: !reregister, Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
		return from, []view.Ask{deregister(user, reregister)}
	}}
	if reregister {
		k.On, k.Help = []string{"R"}, "re-register"
	}
	if user == "" {
		k.Off = "no registered user is selected"
	}
	return k
}
