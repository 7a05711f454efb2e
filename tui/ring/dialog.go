package ring

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
)

// changeTimeout is how long a PN may take to leave or to be promoted.
const changeTimeout = 10 * time.Minute

func planOf(r api.Ring, action, pn string) (Plan, error) {
	if action == Promote {
		return PlanPromote(r, pn)
	}
	return PlanLeave(r, pn)
}

func newDialog(source api.RingSource, p Plan) form.Form { return form.New(dialog(source, p)) }

// dialog shows a plan and carries it out. A leave cannot be undone, so the PN must be named again.
func dialog(source api.RingSource, p Plan) form.Spec {
	const again = "pn"
	spec := form.Spec{Title: "pn " + p.Action + " " + p.Label(), Verb: p.Action, Changes: api.Administrator, Within: changeTimeout}
	var warnings []draw.Cell
	for _, c := range p.cells() {
		if c.Style == draw.Warn || c.Style == draw.Bad {
			warnings = append(warnings, c)
		} else {
			spec.Note += c.Text + "\n"
		}
	}
	spec.Does = func(form.Values) []draw.Cell { return warnings }
	if p.Refusal != "" {
		spec.Verb += " by force"
	}
	if p.Action == Leave {
		spec.Fields = []form.Field{{Name: again, Label: "PN", Hint: "type " + p.Label() + " to confirm"}}
		spec.Check = func(v form.Values) map[string]string {
			if !slices.Contains([]string{p.Label(), p.PN}, strings.TrimSpace(v[again])) {
				return map[string]string{again: "type " + p.Label()}
			}
			return nil
		}
	}
	spec.Send = func(ctx context.Context, _ *api.Client, _ form.Values) (any, error) { return run(ctx, source, p) }
	return spec
}

// run carries a plan out, unless the ring has changed since it was made.
func run(ctx context.Context, source api.RingSource, shown Plan) (string, error) {
	r, err := source.Ring(ctx)
	if err != nil {
		return "", err
	}
	p, err := planOf(r, shown.Action, shown.PN)
	switch {
	case err != nil:
		return "", err
	case p.SuperNodes != shown.SuperNodes || len(p.Warnings) > len(shown.Warnings) || !slices.Equal(p.Reattach, shown.Reattach) || (p.Refusal == "") != (shown.Refusal == ""):
		return "", form.Changed{Spec: dialog(source, p), Err: errors.New("the ring has changed, so nothing was done; this is the new plan")}
	case p.Action == Promote:
		return p.Label() + " is a super node", source.Promote(ctx, p.PN)
	}
	return p.Label() + " has left the ring", source.LeaveRing(ctx, p.PN, p.Refusal != "")
}
