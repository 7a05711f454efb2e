package cluster

import (
	"context"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

func addNodeKey(s view.Screen) view.Key {
	return view.Key{On: []string{"a"}, Help: "add a node", Hint: true, Role: api.Administrator, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{AddNode("")}
	}}
}

// AddNode asks for a name and a role, shows what the join will do, and then makes its token.
func AddNode(name string) view.Ask {
	return view.Open{Modal: true, Screen: form.New(form.Spec{
		Title: "Add a node", Verb: "continue",
		Note: "The third and the fifth controller raise the number of voters. A worker votes only in place of a lost controller. A witness only votes: it lets two machines fail over.",
		Fields: []form.Field{
			{Name: "name", Label: "Name", Value: name, Hint: "such as n4"},
			{Name: "role", Label: "Role", Value: "controller", Choice: []string{"controller", "worker", "witness"}},
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			return c.CreateJoinToken(ctx, api.JoinTokenRequest{Node: strings.TrimSpace(v["name"]), Role: v["role"], DryRun: true})
		},
		Done: func(plan any) []view.Ask {
			return []view.Ask{view.Close{}, view.Open{Modal: true, Screen: confirmJoin(plan.(api.JoinToken))}}
		},
	})}
}

func confirmJoin(plan api.JoinToken) form.Form {
	return form.New(form.Spec{
		Title: "Add node " + plan.Node, Verb: "create token", Changes: api.Administrator,
		Note: "Plan: " + strings.Join(plan.Effects, ". Warning: ") + ".",
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			return c.CreateJoinToken(ctx, api.JoinTokenRequest{Node: plan.Node, Role: plan.Role})
		},
		Done: func(token any) []view.Ask {
			return []view.Ask{view.Close{}, view.Open{Screen: tokenScreen(token.(api.JoinToken))}}
		},
	})
}

func tokenScreen(t api.JoinToken) view.Token {
	return view.Token{
		Use: "On " + t.Node + ", run 'sudo bellwether setup', choose join, and paste this token; without the package, run 'bellwether cluster join -'.", Text: t.Token,
		Below: func(c *view.Context) string {
			return "Fingerprint " + t.Fingerprint + ". Valid for " + draw.Span(max(t.Expires.Sub(c.Now), 0)) + "."
		},
	}
}
