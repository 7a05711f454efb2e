package trunking

import (
	"context"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/ibcf/trunkstatus"
)

// Callbacks lists those of a report, the newest first. The phones of one user count once.
func Callbacks(report trunkstatus.Report) (all []api.Callback) {
	for _, cb := range report.Callbacks {
		c := api.Callback{Number: cb.Number, Caller: cb.User, PBX: cb.PBX, Until: cb.Until}
		if !slices.ContainsFunc(all, func(other api.Callback) bool { return other.String() == c.String() }) {
			all = append(all, c)
		}
	}
	return all
}

// callbacksOf returns those of a number as an operator writes it.
func (a *Admin) callbacksOf(report trunkstatus.Report, text string) []api.Callback {
	number := a.number(text)
	return slices.DeleteFunc(Callbacks(report), func(c api.Callback) bool { return c.Number != number && c.Number != strings.TrimSpace(text) })
}

// EndCallback ends the callbacks of a number.
func (a *Admin) EndCallback(ctx context.Context, end api.CallbackEnd) (result api.DialPlanResult, _ error) {
	report, err := a.Status(ctx, trunkstatus.Query{})
	open := a.callbacksOf(report, end.Number)
	if len(open) > 0 {
		report, err = a.Status(ctx, trunkstatus.Query{EndCallbacks: []string{open[0].Number}})
	}
	switch {
	case err != nil:
		return result, api.Errorf(api.Unavailable, "%v", err).Advise("see 'bellwether status', then try again")
	case len(open) == 0:
		return result, api.Errorf(api.NotFound, "no emergency caller can be called back at %.40q", end.Number).Advise("'bellwether status' lists the numbers")
	}
	for _, t := range report.Trunks {
		if t.State == trunkstatus.Unknown {
			result.Warnings = append(result.Warnings, "trunk "+t.Name+" keeps the callback, since "+t.Cause+"; run the command again when it is back")
		}
	}
	result.Text = "calls to " + open[0].Number + " take their routes again"
	a.Record(ctx, "emergency end-callback", open[0].Number, result.Text)
	return result, nil
}
