package hss

import (
	"context"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/form"
)

func replaceForm() form.Spec {
	return form.Spec{
		Title: "replace a SIM", Verb: "replace", Changes: api.Administrator,
		Note: "Move the number at the HSS first. The new SIM then gets what the old one had here.",
		Fields: []form.Field{
			{Name: "old", Label: "Old SIM", Hint: "its IMSI"},
			{Name: "new", Label: "New SIM", Hint: "its IMSI"},
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			result, err := c.ReplaceSIM(ctx, api.HSSReplacement{Old: strings.TrimSpace(v["old"]), New: strings.TrimSpace(v["new"])})
			return strings.Join(append([]string{result.Text}, result.Warnings...), "; "), err
		},
	}
}
