package cli

import (
	"context"
	"slices"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// ringClashes returns the warnings of an identity that is about to be given out past the admin API
// of a PN. A failed check stops no change.
func ringClashes(ctx context.Context, pn p2p.Client, identity string) (warnings []string) {
	c, err := pn.Admin(ctx)
	if err != nil {
		return nil
	}
	defer c.Close()
	found, _ := c.EmergencyClashes(ctx, []string{identity})
	for _, clash := range found {
		warnings = append(warnings, clash.Text)
	}
	return warnings
}

// ringCatalog is the media server of a ring, which warns of an attendant's number as the admin API does.
type ringCatalog struct {
	api.MediaCatalog
	pn p2p.Client
}

func (r ringCatalog) SetAttendant(ctx context.Context, number string, change api.AttendantChange) (api.Attendant, error) {
	var warnings []string
	if u, err := r.pn.LookupUser(ctx, number); err == nil {
		warnings = ringClashes(ctx, r.pn, u.AOR)
	}
	before := deadEnds(ctx, r, api.NumberQuery{})
	at, err := r.MediaCatalog.SetAttendant(ctx, number, change)
	after := deadEnds(ctx, r, api.NumberQuery{})
	after.DeadEnds = slices.DeleteFunc(after.DeadEnds, func(d api.DeadEnd) bool { return slices.Contains(before.DeadEnds, d) })
	after.More = max(0, after.More-before.More)
	at.Warnings = append(warnings, after.Warnings()...)
	return at, err
}
