package ringtrust

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

const changeTimeout = 2 * time.Minute

// words has the command of each change, and the verb of its button.
var words = map[string][2]string{
	api.CreateTokenOp: {"pn token", "create token"}, api.RevokeTokenOp: {"pn token --revoke", "revoke"}, api.RemovePNOp: {"pn remove", "remove"},
	api.AddHolderOp: {"pn ca add-holder", "add holder"}, api.RemoveHolderOp: {"pn ca remove-holder", "remove holder"},
	api.ReplaceCAOp: {"pn ca replace", "replace"}, api.InstallCAOp: {"pn ca install", "install"}, api.FinishCAOp: {"pn ca finish", "finish"},
}

// Commands are those of the palette.
func Commands(c *view.Context) (all []view.Command) {
	if !Available(c) {
		return nil
	}
	all = append(all, view.Command{Words: "pn ca show", Ask: view.Go{Page: New().Title()}})
	for _, op := range []string{api.CreateTokenOp, api.ReplaceCAOp, api.InstallCAOp, api.FinishCAOp} {
		all = append(all, view.Command{Words: words[op][0], Role: api.Administrator, Ask: dialog(c, api.RingTrustChange{Op: op})})
	}
	for _, op := range []string{api.RemovePNOp, api.AddHolderOp, api.RemoveHolderOp} {
		all = append(all, view.Command{Words: words[op][0], Role: api.Administrator, Takes: "PN", With: func(pn string) view.Ask {
			return dialog(c, api.RingTrustChange{Op: op, PN: pn})
		}})
	}
	return all
}

// dialog shows the effects of a change, and makes it.
func dialog(c *view.Context, change api.RingTrustChange) view.Ask {
	const field = "value"
	source, _ := c.Ring.(api.RingTrustSource)
	var shown atomic.Pointer[api.RingTrust]
	spec := form.Spec{
		Title: strings.TrimSpace(words[change.Op][0] + " " + change.PN + change.Token), Verb: words[change.Op][1], Changes: api.Administrator, Within: changeTimeout,
		About: func(ctx context.Context, _ *api.Client) (string, error) {
			r, err := source.Trust(ctx)
			if err != nil {
				return "", err
			}
			shown.Store(&r)
			effects, err := Effects(r, api.RingTrustChange{Op: change.Op, PN: r.Names().Address(change.PN)})
			return strings.Join(effects, " "), err
		},
	}
	read := func(string) (api.RingTrustChange, string) { return change, "" } // the change with the field, or what is wrong
	switch change.Op {
	case api.CreateTokenOp, api.ReplaceCAOp:
		spec.Fields = []form.Field{{Name: field, Label: "Token valid for", Hint: "such as 30m or 2h; empty: 24h"}}
		read = func(text string) (api.RingTrustChange, string) {
			good, _ := time.ParseDuration(text) // 0 if it is none
			if text != "" && good <= 0 {
				return change, "enter a duration, such as 30m or 2h"
			}
			return api.RingTrustChange{Op: change.Op, TTL: good}, ""
		}
	case api.InstallCAOp:
		spec.Fields = []form.Field{{Name: field, Label: "Token", Hint: "paste what pn ca replace has printed", Secret: true}}
		read = func(text string) (api.RingTrustChange, string) {
			return api.RingTrustChange{Op: change.Op, Token: text}, ""
		}
	case api.RemovePNOp:
		spec.Fields = []form.Field{{Name: field, Label: "PN", Hint: "type " + change.PN + " to confirm"}}
		read = func(text string) (api.RingTrustChange, string) {
			if text != change.PN {
				return change, "type " + change.PN
			}
			return change, ""
		}
	}
	spec.Check = func(v form.Values) map[string]string {
		if _, fault := read(strings.TrimSpace(v[field])); fault != "" {
			return map[string]string{field: fault}
		}
		return nil
	}
	spec.Send = func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
		change, _ := read(strings.TrimSpace(v[field]))
		var names api.PNNames
		if r := shown.Load(); r != nil { // the dialog has named the PNs that a finish locks out
			names = r.Names()
			change.PN, change.Force = names.Address(change.PN), change.Op == api.FinishCAOp && lacking(*r) != nil
		}
		r, err := source.ChangeTrust(ctx, change)
		if r.Token != "" {
			return view.Open{Screen: tokenScreen(r)}, err
		}
		return view.Say{Text: names.In(Done(r, change))}, err
	}
	spec.Done = func(result any) []view.Ask { return []view.Ask{view.Close{}, result} }
	return view.Open{Screen: form.New(spec), Modal: true}
}

func tokenScreen(r api.RingTrust) view.Token {
	use := "On the new machine, run 'sudo bellwether setup', choose join-ring, and paste this token; without the package, run 'bellwether pn join'."
	if r.Replacing {
		use = "At every other PN, run 'bellwether pn ca install' with this token."
	}
	return view.Token{Use: use, Text: r.Token, Below: func(*view.Context) string { return "CA: " + CA(r) + "." }}
}
