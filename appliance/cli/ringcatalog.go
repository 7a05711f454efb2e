package cli

import (
	"context"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// ringCatalog is the media server of a ring. The changes that name numbers go through the admin API
// of the PN, which has the dial plan to check them.
type ringCatalog struct {
	api.MediaCatalog
	pn p2p.Client
}

func (r ringCatalog) SetAttendant(ctx context.Context, number string, change api.AttendantChange) (api.Attendant, error) {
	c, err := r.pn.Admin(ctx)
	if err != nil {
		return api.Attendant{}, err
	}
	defer c.Close()
	return c.SetAttendant(ctx, number, change)
}

func (r ringCatalog) SetVoicemailSettings(ctx context.Context, change api.VoicemailSettingsChange) (api.VoicemailSettings, error) {
	c, err := r.pn.Admin(ctx)
	if err != nil {
		return api.VoicemailSettings{}, err
	}
	defer c.Close()
	return c.SetVoicemailSettings(ctx, change)
}
